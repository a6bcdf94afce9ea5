// Classifies Kafka error codes as the broker's fault, the client's fault or retriable.
import { type ErrorName, errorByCode } from '@streambus/protocol'

/** 'server': the broker is at fault. 'retriable': clients recover by retrying. 'client': all other errors. */
export type ErrorClass = 'server' | 'client' | 'retriable'

const SERVER: ReadonlySet<ErrorName> = new Set([
  'UNKNOWN_SERVER_ERROR',
  'KAFKA_STORAGE_ERROR',
  'REQUEST_TIMED_OUT',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'COORDINATOR_NOT_AVAILABLE',
  'BROKER_NOT_AVAILABLE'
] satisfies ErrorName[])

/** Kafka does not mark these errors as retriable, but they are a normal part of the group protocol. */
const SETTLED_BY_CLIENTS: ReadonlySet<ErrorName> = new Set([
  'REBALANCE_IN_PROGRESS',
  'MEMBER_ID_REQUIRED'
] satisfies ErrorName[])

/** CORRUPT_MESSAGE is retriable, but it is the producer's fault. */
const CLIENT: ReadonlySet<ErrorName> = new Set(['CORRUPT_MESSAGE'] satisfies ErrorName[])

export function classOf(code: number): { readonly name: string; readonly errorClass: ErrorClass } {
  const { name, retriable } = errorByCode(code)
  if (SERVER.has(name)) return { name, errorClass: 'server' }
  if (CLIENT.has(name)) return { name, errorClass: 'client' }
  return { name, errorClass: retriable || SETTLED_BY_CLIENTS.has(name) ? 'retriable' : 'client' }
}
