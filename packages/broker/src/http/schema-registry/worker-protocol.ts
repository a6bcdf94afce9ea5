// Messages between the broker and the registry thread.
import type { RegistryRequest, RegistryResponse, SchemaTask } from '@streambus/schema-registry'
import type { LogPosition, NewRecord, StoredRecord } from '@streambus/schema-registry/log'
import type { SchemaProbe } from './schema-api.ts'

/** Structured cloning drops the class of an error. */
export interface Failure {
  readonly kind: 'fenced' | 'too-large' | 'log' | 'bug'
  readonly message: string
}

export type LogCall =
  | { readonly method: 'read'; readonly fromOffset: number }
  | { readonly method: 'settle' }
  | { readonly method: 'append'; readonly records: readonly NewRecord[]; readonly expected: LogPosition | undefined }

export interface ReadRecords {
  readonly records: readonly StoredRecord[]
  readonly nextOffset: number
}

export type ProbeEvent = Exclude<keyof SchemaProbe, 'answered' | 'uncounted'>

/** Each message carries the current end of the log, which the registry reads synchronously. */
export type ToWorker = { readonly id: number; readonly position: LogPosition | Failure } & (
  | {
      readonly kind: 'request'
      readonly request: Omit<RegistryRequest, 'query'>
      readonly query: string
    }
  | { readonly kind: 'task'; readonly task: SchemaTask }
  | { readonly kind: 'result'; readonly read: ReadRecords | null; readonly failure: Failure | null }
)

export type FromWorker =
  | { readonly kind: 'response'; readonly id: number; readonly response: RegistryResponse }
  | { readonly kind: 'call'; readonly id: number; readonly call: LogCall }
  | { readonly kind: 'probe'; readonly event: ProbeEvent; readonly args: readonly unknown[] }
