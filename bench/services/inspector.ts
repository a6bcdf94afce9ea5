// Connects to the inspector of a running Node process.
import { once } from 'node:events'
import { eventually } from '../../tools/wait.ts'

const CALL_MS_MAX = 60_000

export interface Inspector {
  /** Calls a method of the DevTools protocol. Only one call may be in flight. The result of a failed call is empty. */
  call<Result>(method: string, params?: object): Promise<Partial<Result>>
  close(): void
}

/** `port` is the process's `--inspect-port`, which it opens after SIGUSR1. */
export async function openInspector(pid: number, port: number): Promise<Inspector> {
  process.kill(pid, 'SIGUSR1')
  let url = ''
  await eventually(async () => {
    const targets = await fetch(`http://127.0.0.1:${port}/json/list`)
    url = ((await targets.json()) as [{ webSocketDebuggerUrl: string }])[0].webSocketDebuggerUrl
  }, CALL_MS_MAX)
  const socket = new WebSocket(url)
  await once(socket, 'open')
  return {
    async call(method, params = {}) {
      socket.send(JSON.stringify({ id: 1, method, params }))
      const [{ data }] = await once(socket, 'message', { signal: AbortSignal.timeout(CALL_MS_MAX) })
      return JSON.parse(data).result ?? {}
    },
    close: () => socket.close()
  }
}
