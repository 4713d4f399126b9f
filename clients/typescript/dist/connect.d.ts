import type { Game, Schema } from './schema.js';
import { type World, type Options } from './world.js';
/**
 * Connects to a server and runs `options.login`. It rejects with a ServerError if the server refuses the client, with the error of the login,
 * with the reason of `options.signal`, or with an Error if no server answers.
 *
 * @param url `https://play.example.com:7198`, `wss://example.com/game/`, `host:port`, or a path on the page's own host. Several daemons of
 * one world are a list, or one string with commas.
 * @param schema what `otpd schema ts` generates. Without it the server is asked, and nothing has types.
 */
export declare function connect<G extends Game = Game>(url: string | readonly string[], schema?: Schema<G> | null, options?: Options<G>): Promise<World<G>>;
