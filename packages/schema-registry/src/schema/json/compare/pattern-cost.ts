// Estimates the worst-case cost of matching a regular expression, from its compiled RE2 program.
import type { RE2JS } from 're2js'

/** The compiled program, for which re2js declares no type. An instruction with `runes` consumes one character. */
interface Program {
  readonly start: number
  readonly inst: readonly { op: number; out: number; arg: number; runes: ArrayLike<number> }[]
}

/** RE2's ALT and ALT_MATCH instructions, which continue at both `out` and `arg`. */
const BRANCH_OPS = new Set([1, 2])
/** The setup cost per instruction. RE2 initializes state even for the instructions that it does not run. */
const SETUP_STEPS = 1 / 16

/**
 * Returns the steps of a match as a function of the text's length. RE2 runs each instruction at most once per
 * position, and a short text reaches only the first instructions of a repetition such as `[a-z]{1,255}`.
 */
export function matchCostOf(pattern: RE2JS): (length: number) => number {
  const { start, inst } = pattern.re2().prog as Program
  const reachedIndexes = new Set<number>()
  const reachedByLength: number[] = []
  let frontier = [start]
  while (frontier.length > 0) {
    const nextFrontier: number[] = []
    for (const index of frontier) {
      const instruction = inst[index]
      if (instruction === undefined || reachedIndexes.has(index)) continue
      reachedIndexes.add(index)
      if (instruction.runes.length > 0) nextFrontier.push(instruction.out)
      else frontier.push(instruction.out)
      if (BRANCH_OPS.has(instruction.op)) frontier.push(instruction.arg)
    }
    reachedByLength.push(reachedIndexes.size)
    frontier = nextFrontier
  }
  return length => (length + 1) * ((reachedByLength[length] ?? inst.length) + SETUP_STEPS * inst.length)
}
