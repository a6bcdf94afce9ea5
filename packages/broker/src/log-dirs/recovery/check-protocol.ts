// Messages between the event loop and the threads that check logs after an unclean stop.
import { DiskError } from '@streambus/base'
import { type CheckedLog, LogCorrupt, type LogOptions, type LogProbe } from '@streambus/storage-log'

export type LogToCheck = Pick<
  LogOptions,
  'directory' | 'config' | 'recoveryPoint' | 'logStartOffset' | 'firstDirtyOffset'
>

/** What every thread is given when it starts. */
export interface CheckThreadData {
  /** One int32: the event loop stores 1 when it has lowered a checkpoint, 2 when it could not. */
  readonly lowered: SharedArrayBuffer
}

export const LOWERED = 1
export const NOT_LOWERED = 2

type ProbeCall = {
  readonly [Name in keyof LogProbe]: { readonly name: Name; readonly args: Parameters<LogProbe[Name]> }
}

export type CheckMessage =
  | { readonly kind: 'probe'; readonly call: ProbeCall[keyof LogProbe] }
  /** The thread waits until the checkpoint of the log promises no more than `offset`. */
  | { readonly kind: 'lower'; readonly offset: number }
  /** So many bytes more are checked. */
  | { readonly kind: 'checked'; readonly bytes: number }
  | { readonly kind: 'ended'; readonly outcome: CheckOutcome }

export type CheckOutcome =
  | ({ readonly kind: 'checked' } & CheckedLog)
  | {
      readonly kind: 'corrupt'
      readonly error: Pick<LogCorrupt, 'path' | 'position' | 'reason' | 'quarantined'>
    }
  | { readonly kind: 'disk-error'; readonly error: Pick<DiskError, 'code' | 'operation' | 'path' | 'message'> }

/** Null: a bug, which is thrown where it happened. */
export function outcomeOfError(error: unknown): CheckOutcome | null {
  if (error instanceof LogCorrupt) {
    const { path, position, reason, quarantined } = error
    return { kind: 'corrupt', error: { path, position, reason, quarantined } }
  }
  if (!(error instanceof DiskError)) return null
  const { code, operation, path, message } = error
  return { kind: 'disk-error', error: { code, operation, path, message } }
}

/** Throws what the check of the log has thrown. */
export function checkedOrThrow(outcome: CheckOutcome): CheckedLog {
  if (outcome.kind === 'corrupt') throw new LogCorrupt(outcome.error)
  if (outcome.kind === 'disk-error') throw new DiskError(outcome.error)
  return outcome
}
