// Patterns of string fields. The daemon compiles Go's regular expression, and this runs the result without backtracking, as Go does.

/** A pattern as an automaton. */
export interface Program {
  /** Regular expressions that match one character or the empty string. */
  tests: string[]
  /** Each is an index into tests, then the steps that follow if the test passes. Step 0 is the first; -1 is the match. */
  steps: number[][]
}

const compiled = new WeakMap<Program, RegExp[]>()

/** Whether all of the text matches. It takes at most one test for each character and step. */
export function matches(program: Program, text: string): boolean {
  const tests = compiled.get(program) ?? program.tests.map(t => new RegExp(t, 'uy'))
  compiled.set(program, tests)
  let now = new Set([0])
  for (let at = 0; now.size; at += text.codePointAt(at)! > 0xffff ? 2 : 1) {
    const next = new Set<number>()
    for (const step of now) { // this also visits the steps that are added on the way
      if (step < 0) continue
      const [test, ...following] = program.steps[step]!
      const re = tests[test!]!
      re.lastIndex = at
      if (re.test(text)) for (const to of following) (re.lastIndex > at ? next : now).add(to)
    }
    if (at === text.length) return now.has(-1)
    now = next
  }
  return false
}
