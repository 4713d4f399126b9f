/** Returns a function that sends a datagram. Those that have waited too long for the browser are dropped. */
export declare function datagramSender(datagrams: WebTransportDatagramDuplexStream): (b: Uint8Array<ArrayBuffer>) => void;
