// Starts the two servers that the benchmark compares, each in its own process.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import fs from 'node:fs'
import path from 'node:path'
import { fileURLToPath } from 'node:url'
import { freePort } from '@streambus/testkit'
import { BrokerProcess } from '../broker-process.ts'
import { temporaryDirectory } from '../temporary-directory.ts'
import { createTopic, latestOffset } from '../topics.ts'

export const TOPIC = 'bench'
export const GATEWAY = 'streambus'
export const BARE = 'node:http'

export interface Server extends AsyncDisposable {
  readonly name: string
  readonly pid: number
  readonly port: number
  /** A function that counts the records stored from now on, which must all have this size. */
  countFromNow(recordBytes: number): Promise<() => Promise<number>>
}

export interface GatewayServer extends Server {
  readonly broker: BrokerProcess
}

/** `main` is the broker's entry script. Default: the unbundled sources. */
export async function startGateway(main?: string, launcher: readonly string[] = []): Promise<GatewayServer> {
  const port = await freePort()
  const environment = { STREAMBUS_HTTP_LISTENER: `127.0.0.1:${port}` }
  const broker = await BrokerProcess.start({ environment, launcher, ...(main !== undefined && { main }) })
  await createTopic(broker.address, TOPIC, 1).catch(async (error: unknown) => {
    await broker.discard()
    throw error
  })
  const endOffset = (): Promise<number> => latestOffset(broker.address, TOPIC, 0)
  return {
    name: GATEWAY,
    broker,
    pid: broker.pid,
    port,
    async countFromNow() {
      const startOffset = await endOffset()
      return async () => (await endOffset()) - startOffset
    },
    [Symbol.asyncDispose]: () => broker.discard()
  }
}

export async function startBareServer(): Promise<Server> {
  const port = await freePort()
  const directory = temporaryDirectory('http')
  const file = path.join(directory, 'records')
  const script = fileURLToPath(new URL('./bare-server.ts', import.meta.url))
  const child = spawn(process.execPath, [script, String(port), file], { stdio: ['ignore', 'pipe', 'inherit'] })
  const exited = once(child, 'exit')
  await Promise.race([once(child.stdout, 'data'), exited])
  if (child.exitCode !== null) throw new Error(`the bare server has exited with ${child.exitCode}`)
  return {
    name: BARE,
    pid: child.pid as number,
    port,
    async countFromNow(recordBytes) {
      const startBytes = fs.statSync(file).size
      return async () => (fs.statSync(file).size - startBytes) / recordBytes
    },
    async [Symbol.asyncDispose]() {
      child.kill('SIGKILL')
      await exited
      fs.rmSync(directory, { recursive: true, force: true })
    }
  }
}
