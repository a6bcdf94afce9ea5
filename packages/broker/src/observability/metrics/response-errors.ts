// Finds the error codes in a response, and classifies them as server, client or retriable errors.
import { type ErrorName, errorByCode, type FieldSpec } from '@streambus/protocol'

/** 'server': the broker is at fault. 'retriable': clients recover by retrying. 'client': all other errors. */
export type ErrorClass = 'server' | 'client' | 'retriable'

const SERVER_ERRORS: ReadonlySet<ErrorName> = new Set([
  'UNKNOWN_SERVER_ERROR',
  'KAFKA_STORAGE_ERROR',
  'REQUEST_TIMED_OUT',
  'NOT_ENOUGH_REPLICAS',
  'NOT_ENOUGH_REPLICAS_AFTER_APPEND',
  'COORDINATOR_NOT_AVAILABLE',
  'BROKER_NOT_AVAILABLE'
] satisfies ErrorName[])

/** Kafka does not mark these errors as retriable, but they are a normal part of the group protocol. */
export const GROUP_PROTOCOL_ERRORS: ReadonlySet<ErrorName> = new Set([
  'REBALANCE_IN_PROGRESS',
  'MEMBER_ID_REQUIRED'
] satisfies ErrorName[])

/** CORRUPT_MESSAGE is retriable, but it is the producer's fault. */
const CLIENT_ERRORS: ReadonlySet<ErrorName> = new Set(['CORRUPT_MESSAGE'] satisfies ErrorName[])

export function classifyError(code: number): { readonly name: string; readonly errorClass: ErrorClass } {
  const { name, retriable } = errorByCode(code)
  if (SERVER_ERRORS.has(name)) return { name, errorClass: 'server' }
  if (CLIENT_ERRORS.has(name)) return { name, errorClass: 'client' }
  return { name, errorClass: retriable || GROUP_PROTOCOL_ERRORS.has(name) ? 'retriable' : 'client' }
}

/** Receives each error code of a response. `isNested` is false for the top-level code. */
export type ErrorVisitor = (code: number, isNested: boolean) => void

/** Visits the error codes of a response. Fields may be missing, as the encoders allow. */
export type ErrorWalk = (response: object, visit: ErrorVisitor) => void

type Struct = Readonly<Record<string, unknown>>
type WalkStep = (struct: Struct, visit: ErrorVisitor) => void

/** Compiles a response schema into a function that visits only the fields that contain error codes. */
export function compileErrorWalk(fields: readonly FieldSpec[]): ErrorWalk {
  const step = compileStruct(fields, false)
  return step === null ? () => {} : (response, visit) => step(response as Struct, visit)
}

function compileStruct(fields: readonly FieldSpec[], isNested: boolean): WalkStep | null {
  const steps = fields.map(field => compileField(field, isNested)).filter(step => step !== null)
  const [firstStep] = steps
  if (firstStep === undefined) return null
  if (steps.length === 1) return firstStep
  return (struct, visit) => {
    for (const step of steps) step(struct, visit)
  }
}

function compileField({ name, type }: FieldSpec, isNested: boolean): WalkStep | null {
  if (name === 'errorCode' && type.kind === 'int16')
    return (struct, visit) => visit(codeOf(struct['errorCode']), isNested)
  if (name === 'partitionErrorCode') return (struct, visit) => visit(codeOf(struct['partitionErrorCode']), isNested)
  if (name === 'acknowledgeErrorCode') return visitAcknowledgeError
  if (type.kind === 'struct') {
    const nestedStep = compileStruct(type.fields, true)
    return nestedStep && ((struct, visit) => walkStruct(nestedStep, struct[name], visit))
  }
  if (type.kind !== 'array' || type.element.kind !== 'struct') return null
  const elementStep = compileStruct(type.element.fields, true)
  return elementStep && ((struct, visit) => walkArray(elementStep, struct[name], visit))
}

/** ShareFetch has a second error code per partition, for acknowledgements. 0 means success or that there were none. */
function visitAcknowledgeError({ acknowledgeErrorCode: code }: Struct, visit: ErrorVisitor): void {
  if (typeof code === 'number' && code !== 0) visit(code, true)
}

function codeOf(errorCode: unknown): number {
  return typeof errorCode === 'number' ? errorCode : 0
}

function walkStruct(nestedStep: WalkStep, value: unknown, visit: ErrorVisitor): void {
  if (value !== null && value !== undefined) nestedStep(value as Struct, visit)
}

function walkArray(nestedStep: WalkStep, value: unknown, visit: ErrorVisitor): void {
  if (!Array.isArray(value)) return
  for (const element of value as readonly Struct[]) nestedStep(element, visit)
}
