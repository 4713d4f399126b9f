// What otpd serves as /otpd.js.
export * from '@otpd/client'
