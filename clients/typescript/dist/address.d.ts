/** Splits a list with commas. A comma in the query of a single URL separates nothing. */
export declare function split(list: string | URL | readonly string[]): string[];
/** Normalizes what a game calls a server: a URL, `host:port`, or a path on the page's own host. */
export declare function address(text: string): string;
/** Resolves an address that the server at `base` has named. A `host:port` keeps the scheme and the path of `base`. */
export declare function beside(base: string, to: string): string;
/** Fetches one of the JSON files that a daemon serves. The error has the HTTP `status` if the server answered. */
export declare function fetchJSON(base: string, name: string, signal?: AbortSignal): Promise<any>;
/** Asks a daemon for the addresses of its cluster. There are none if it does not tell. */
export declare function cluster(base: string): Promise<string[]>;
/** Returns a copy in random order, which spreads players over the servers. */
export declare function shuffled(all: string[]): string[];
