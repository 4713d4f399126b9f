// What otpd serves as /otpd-tiled.js.
export * from '@otpd/client/tiled'
