export type Carrier = 'webtransport' | 'websocket';
export interface Link {
    /** The address that was dialed. */
    url: string;
    carrier: Carrier;
    /** Whole frames. */
    send(b: Uint8Array<ArrayBuffer>): void;
    /** May be lost. Missing where there are none. */
    sendDatagram?(b: Uint8Array<ArrayBuffer>): void;
    close(): void;
}
/** What is heard of a link. */
export interface Ears {
    stream(b: Uint8Array): void;
    datagram(b: Uint8Array): void;
    /** Once. The reason is the agent's, 0 if it gave none. */
    closed(reason: number, text: string): void;
}
/** How long a first connection by WebTransport is waited for before WebSocket is tried. A firewall that drops UDP does not say so. */
export declare const patience = 3000;
/** The carriers to try for an address, the best one first. */
export declare function carriers(url: string, only?: Carrier): Carrier[];
/**
 * Connects to an agent. Over http:, which is for development, the server is asked first for its address and its certificate. The attempt
 * is given up when `signal` is aborted.
 */
export declare function dial(url: string, carrier: Carrier, ears: Ears, signal: AbortSignal): Promise<Link>;
