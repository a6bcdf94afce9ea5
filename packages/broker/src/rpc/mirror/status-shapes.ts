// What each broker reports about a mirror.
import { array, string, struct, type ValueOf } from '../shape.ts'

/** `kind` is a fixed identifier, and `subject` a topic, a group or ''. `message` has the cause and the remedy. */
const mirrorProblem = struct({ kind: string, subject: string, message: string })
export type MirrorProblem = ValueOf<typeof mirrorProblem>

export const mirrorReport = struct({ problems: array(mirrorProblem) })
