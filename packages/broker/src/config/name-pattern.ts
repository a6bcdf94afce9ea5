// Compiles regular expressions for names, in RE2 syntax and with limits on their size.
import { createRequire } from 'node:module'
import type { RE2JS, RE2JSException } from 're2js'

/** A regular expression for names. RE2 syntax has no look-around or back-references, so matching takes linear time. */
export interface NamePattern {
  readonly text: string
  /** Whether the whole name matches. Takes up to 0.5 ms for the worst pattern and the longest name. */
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

/** Throws PatternError if the pattern is invalid or exceeds the limits. */
export function compilePattern(re2: Re2, text: string, { lengthMax, programMax }: PatternLimits = LIMITS): NamePattern {
  if (text.length > lengthMax) {
    throw new PatternError(`it has ${text.length} characters, at most ${lengthMax} are allowed`)
  }
  if (expandedLength(text) > Math.max(EXPANSION_MAX, programMax))
    throw new PatternError('its repetitions {n,m} are too large')
  let regex: RE2JS
  try {
    regex = re2.RE2JS.compile(text)
  } catch (error) {
    if (error instanceof re2.RE2JSException) throw new PatternError(error.message)
    throw error
  }
  if (regex.programSize() > programMax) {
    throw new PatternError(`it compiles to ${regex.programSize()} instructions, at most ${programMax} are allowed`)
  }
  return { text, matches: name => regex.testExact(name) }
}

/** Compiles a setting's pattern, and loads re2js synchronously because parsing cannot await. Throws PatternError. */
export function patternOfSetting(text: string): NamePattern {
  if (text === EVERY_NAME.text) return EVERY_NAME
  return text === NO_NAME.text ? NO_NAME : compilePattern(createRequire(import.meta.url)('re2js') as Re2, text)
}

const REPETITION = /\{(\d+)(?:,(\d*))?\}/y
/** A character class or an escape, which compiles to one instruction. */
const CLASS_OR_ESCAPE = /\[\^?\]?(?:\\.|[^\]\\])*\]|\\./sy

/** Estimates the number of instructions after all repetitions, including nested ones, are expanded. */
function expandedLength(text: string): number {
  const outerGroupSizes: number[] = []
  let total = 0
  /** Size of the last atom, which a following repetition would multiply. */
  let lastAtomSize = 0
  for (let position = 0; position < text.length;) {
    REPETITION.lastIndex = CLASS_OR_ESCAPE.lastIndex = position
    const repetition = REPETITION.exec(text)
    const length = repetition?.[0].length ?? CLASS_OR_ESCAPE.exec(text)?.[0].length ?? 1
    if (repetition !== null) {
      const repeatCount = Math.max(1, Number(repetition[2] || repetition[1]))
      total += lastAtomSize * (repeatCount - 1)
      lastAtomSize *= repeatCount
    } else if (text[position] === '(') {
      outerGroupSizes.push(total)
      total = lastAtomSize = 0
    } else if (text[position] === ')') {
      lastAtomSize = total
      total += outerGroupSizes.pop() ?? 0
    } else {
      lastAtomSize = 1
      total++
    }
    position += length
  }
  return outerGroupSizes.reduce((sum, size) => sum + size, total)
}
