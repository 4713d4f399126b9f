import type { Reader } from './codec.js';
import type { ServerError } from './errors.js';
export declare class Requests {
    /** The number of the last request. */
    context: number;
    /** Why the world is closed, once it is. */
    over?: ServerError;
    private waiting;
    /** A number for a request, whose answer `done` gets. */
    ask(done: (error: ServerError | null, r?: Reader) => void): number;
    answer(context: number, error: ServerError | null, r?: Reader): void;
    /** Asks for something, and waits until it is done. */
    done(request: (context: number) => unknown): Promise<void>;
    /** Fails all that wait. */
    lose(why: ServerError): void;
}
