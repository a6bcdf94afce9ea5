// Compiles regular expressions for names, in RE2 syntax and with limits on their size.
import { createRequire } from 'node:module'
import type { RE2JS, RE2JSException } from 're2js'

/** A pattern of names, in the syntax of RE2: no look-around, no back-references, linear time. */
export interface NamePattern {
  readonly text: string
  /** Whether the whole name matches. Up to half a millisecond for the worst pattern and the longest name. */
  matches(name: string): boolean
}

export interface PatternLimits {
  /** The maximum length of the pattern, in characters. */
  readonly lengthMax: number
  /** The maximum number of compiled instructions, about one for each character to match. */
  readonly programMax: number
}

/** The pattern is invalid or too large. The message is a clause for use in a longer sentence. */
export class PatternError extends Error {}

/** The re2js module. It takes 7 ms to load, so callers load it on demand. */
export interface Re2 {
  readonly RE2JS: typeof RE2JS
  readonly RE2JSException: typeof RE2JSException
}

const LIMITS: PatternLimits = { lengthMax: 4096, programMax: 4096 }

/** Patterns with a larger estimated size are rejected without being compiled, which would take over 100 ms. */
const EXPANSION_MAX = 65_536

/** The default patterns of the settings, which work without loading re2js. */
const EVERY_NAME: NamePattern = { text: '.*', matches: () => true }
const NO_NAME: NamePattern = { text: '', matches: name => name === '' }

/** Throws PatternError. */
export function compilePattern(re2: Re2, text: string, { lengthMax, programMax }: PatternLimits = LIMITS): NamePattern {
  if (text.length > lengthMax) {
    throw new PatternError(`it has ${text.length} characters, at most ${lengthMax} are allowed`)
  }
  if (expandedLength(text) > Math.max(EXPANSION_MAX, programMax))
    throw new PatternError('its repetitions {n,m} are too large')
  let compiled: RE2JS
  try {
    compiled = re2.RE2JS.compile(text)
  } catch (error) {
    if (error instanceof re2.RE2JSException) throw new PatternError(error.message)
    throw error
  }
  if (compiled.programSize() > programMax) {
    throw new PatternError(`it compiles to ${compiled.programSize()} instructions, at most ${programMax} are allowed`)
  }
  return { text, matches: name => compiled.testExact(name) }
}

/** Compiles a setting's pattern, and loads re2js synchronously because parsing cannot await. Throws PatternError. */
export function patternOfSetting(text: string): NamePattern {
  if (text === EVERY_NAME.text) return EVERY_NAME
  return text === NO_NAME.text ? NO_NAME : compilePattern(createRequire(import.meta.url)('re2js') as Re2, text)
}

const REPETITION = /\{(\d+)(?:,(\d*))?\}/y
/** A character class or an escape, which compiles to one instruction. */
const SINGLE = /\[\^?\]?(?:\\.|[^\]\\])*\]|\\./sy

/** Estimates the number of instructions after all repetitions, including nested ones, are expanded. */
function expandedLength(text: string): number {
  const outer: number[] = []
  let total = 0
  /** Size of the last atom, which a following repetition would multiply. */
  let last = 0
  for (let at = 0; at < text.length; ) {
    REPETITION.lastIndex = SINGLE.lastIndex = at
    const repeated = REPETITION.exec(text)
    const length = repeated?.[0].length ?? SINGLE.exec(text)?.[0].length ?? 1
    if (repeated !== null) {
      const times = Math.max(1, Number(repeated[2] || repeated[1]))
      total += last * (times - 1)
      last *= times
    } else if (text[at] === '(') {
      outer.push(total)
      total = last = 0
    } else if (text[at] === ')') {
      last = total
      total += outer.pop() ?? 0
    } else {
      last = 1
      total++
    }
    at += length
  }
  return outer.reduce((sum, size) => sum + size, total)
}
