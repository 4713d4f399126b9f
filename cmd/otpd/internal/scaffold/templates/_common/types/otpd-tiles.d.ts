// What otpd serves as /otpd-tiles.js.
export * from '@otpd/client/tiles'
