// One producer in a client's process.
import type { LineProcess } from '../compat/groups/line-process.ts'

/** The response to each is null, or the client's error as text. `send` responds when its record is delivered. */
export type Operation =
  /** An empty `transactionalId` opens an idempotent producer. */
  | { readonly operation: 'open'; readonly bootstrap: string; readonly transactionalId: string }
  | {
      readonly operation: 'send'
      readonly topic: string
      readonly partition: number
      readonly key: string
      readonly value: string
    }
  /** Adds the group's offset for partition 0 to the transaction. */
  | { readonly operation: 'offset'; readonly group: string; readonly topic: string; readonly offset: number }
  | { readonly operation: 'begin' | 'commit' | 'abort' | 'close' }

/** Resolves with whether the operation has succeeded. Rejects if the client hangs or exits. */
export type RunOperation = (operation: Operation) => Promise<boolean>

/** Operations start in the order of the calls. Each result is added to `trace`. */
export function producerIn(client: LineProcess, name: string, trace: string[]): RunOperation {
  return async ({ operation, ...fields }) => {
    const error = (await client.ask(operation, { producer: name, ...fields })) as string | null
    trace.push(`${operation}${'value' in fields ? ` ${fields.value}` : ''}: ${error ?? 'ok'}`)
    return error === null
  }
}
