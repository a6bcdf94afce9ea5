// What each broker reports about a mirror.
import { array, nullable, number, string, struct, type ValueOf } from '../shape.ts'

/** `kind` is a fixed identifier, and `subject` a topic, a group or ''. `message` has the cause and the remedy. */
const mirrorProblem = struct({ kind: string, subject: string, message: string })
export type MirrorProblem = ValueOf<typeof mirrorProblem>

/** Only the active controller measures the numbers. `catchUpRate` is how fast the bytes left decrease, per second. */
export const mirrorReport = struct({
  problems: array(mirrorProblem),
  catchUpRate: nullable(number),
  cutAgeMs: nullable(number)
})
export type MirrorReport = ValueOf<typeof mirrorReport>
