/** A pattern as an automaton. */
export interface Program {
    /** Regular expressions that match one character or the empty string. */
    tests: string[];
    /** Each is an index into tests, then the steps that follow if the test passes. Step 0 is the first; -1 is the match. */
    steps: number[][];
}
/** Whether all of the text matches. It takes at most one test for each character and step. */
export declare function matches(program: Program, text: string): boolean;
