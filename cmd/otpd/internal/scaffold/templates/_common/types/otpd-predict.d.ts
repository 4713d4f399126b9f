// What otpd serves as /otpd-predict.js.
export * from '@otpd/client/predict'
