// Calls async functions in the other process over Node's IPC channel, in both directions.
import type { EventEmitter } from 'node:events'

/** A child process, or `process` in the child. It needs `serialization: 'advanced'`, for buffers, maps and errors. */
export interface IpcEndpoint extends EventEmitter {
  send?(message: object, callback: (error: Error | null) => void): boolean
}

type IpcRequest = { readonly id: number; readonly name: string; readonly args: unknown[] }
type IpcResponse = { readonly id: number; readonly result: unknown } | { readonly id: number; readonly error: unknown }
type Functions = Record<string, (...args: unknown[]) => Promise<unknown>>

/** Serves `handlers`, and returns proxies for the other process's functions. Calls reject once that process exits. */
export function openChannel<Remote extends object>(port: IpcEndpoint, handlers: object): Remote {
  const pendingCalls = new Map<number, PromiseWithResolvers<unknown>>()
  const send = (message: IpcRequest | IpcResponse): Promise<void> =>
    new Promise((resolve, reject) => port.send?.(message, error => (error === null ? resolve() : reject(error))))
  const serve = async ({ id, name, args }: IpcRequest): Promise<void> => {
    try {
      await send({ id, result: await (handlers as Functions)[name]?.(...args) })
    } catch (error) {
      // Ignore a send error, which means that the calling process has exited.
      await send({ id, error }).catch(() => {})
    }
  }
  port.on('message', (message: IpcRequest | IpcResponse) => {
    if ('name' in message) return void serve(message)
    if ('error' in message) pendingCalls.get(message.id)?.reject(message.error)
    else pendingCalls.get(message.id)?.resolve(message.result)
  })
  port.once('disconnect', () => {
    for (const { reject } of pendingCalls.values()) reject(new Error('the broker process has exited'))
  })
  let lastId = 0
  const call = async (name: string, args: unknown[]): Promise<unknown> => {
    const id = ++lastId
    const reply = Promise.withResolvers<unknown>()
    pendingCalls.set(id, reply)
    send({ id, name, args }).catch(reply.reject)
    return reply.promise.finally(() => pendingCalls.delete(id))
  }
  // The proxy has no `then`, so that a promise can resolve to it without treating it as a thenable.
  const get = (_: object, name: string): unknown =>
    name === 'then' ? undefined : (...args: unknown[]) => call(name, args)
  return new Proxy({}, { get }) as Remote
}
