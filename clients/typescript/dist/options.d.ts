import type { Link } from './link.js';
import type { Game } from './schema.js';
import type { World } from './world.js';
export interface Options<G extends Game = Game> {
    /** Of the game, where the server asks for one. */
    version?: string;
    /** Free text for the server's log. */
    meta?: string;
    /** Only this one. By default WebTransport, and WebSocket where that does not get through. */
    carrier?: Link['carrier'];
    /**
     * Logs the player in, at the beginning of each session: the first one, and one that takes the place of a session that has ended,
     * because the server was restarted, say. With it a page that is reloaded comes back to its session, and need not log in.
     */
    login?(world: World<G>): Promise<unknown>;
    /** The connection is lost, and the session looks for another one (false), or all is well again. */
    connected?(connected: boolean): void;
    /**
     * The server will end then, or goes on after all (no time). It waits for this player to finish and close. One can go on at that address,
     * or if it is empty, here, as soon as a server is there again.
     */
    draining?(until: Date | undefined, to: string): void;
}
