// Gives the restart tests a broker that they can stop cleanly or kill, and start again on its data.
import { startBroker } from './groups/broker.ts'
import { runOk } from './run.ts'

export interface Restartable {
  readonly bootstrap: string
  killAndStart(): Promise<void>
  /** Null if the broker cannot be shut down gracefully. */
  readonly stopAndStart: (() => Promise<void>) | null
  close(): Promise<void>
}

/**
 * Starts StreamBus, or uses the broker at STREAMBUS_COMPAT_BOOTSTRAP. For that broker, STREAMBUS_COMPAT_RESTART is the
 * command that kills and restarts it, and STREAMBUS_COMPAT_RESTART_ORDERLY restarts it gracefully.
 */
export async function openRestartable(): Promise<Restartable | string> {
  const command = process.env['STREAMBUS_COMPAT_RESTART']
  const orderly = process.env['STREAMBUS_COMPAT_RESTART_ORDERLY']
  const given = process.env['STREAMBUS_COMPAT_BOOTSTRAP']
  if (given !== undefined) {
    if (command === undefined)
      return 'the broker is another one’s: STREAMBUS_COMPAT_RESTART must name a command that restarts it'
    const shell = (script: string) => async (): Promise<void> => void (await runOk('sh', ['-c', script]))
    return {
      bootstrap: given,
      killAndStart: shell(command),
      stopAndStart: orderly === undefined ? null : shell(orderly),
      close: async () => undefined
    }
  }
  const broker = await startBroker()
  return {
    bootstrap: broker.bootstrap,
    async killAndStart() {
      await broker.kill()
      await broker.start()
    },
    async stopAndStart() {
      const code = await broker.terminate()
      if (code !== 0) throw new Error(`an orderly stop ended with ${code}:\n${broker.output}`)
      await broker.start()
    },
    close: async () => broker.stop()
  }
}
