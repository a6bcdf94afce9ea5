// Measures the rate of single-record POSTs, in passes that alternate between the servers.
import { randomUUID } from 'node:crypto'
import { cpuMsOf } from '../broker-process.ts'
import { type Figures, record } from '../figures.ts'
import { bodyOf, postEach, postRequest } from './raw-http.ts'
import type { Server } from './servers.ts'

const RECORD_SIZES = [100, 1024]

export interface PostLoad {
  readonly connections: number
  readonly passMs: number
  readonly repeats: number
}

interface Pass {
  readonly server: Server
  readonly recordBytes: number
  readonly hasKeys: boolean
}

export async function measurePosts(bare: Server, gateway: Server, load: PostLoad, figures: Figures): Promise<void> {
  const passes = RECORD_SIZES.flatMap((recordBytes): Pass[] => [
    { server: bare, recordBytes, hasKeys: false },
    { server: gateway, recordBytes, hasKeys: false },
    { server: gateway, recordBytes, hasKeys: true }
  ])
  // The first round warms up the compiler, and is not reported.
  for (const pass of passes) await measurePass(pass, load, new Map())
  for (let round = 0; round < load.repeats; round++) for (const pass of passes) await measurePass(pass, load, figures)
}

async function measurePass(pass: Pass, { connections, passMs }: PostLoad, figures: Figures): Promise<void> {
  const { server, recordBytes, hasKeys } = pass
  const body = bodyOf('record', recordBytes)
  const requestWithoutKey = postRequest(body)
  const countStored = await server.countFromNow(recordBytes)
  const [serverStartMs, ownStartUsage, startMs] = [cpuMsOf(server.pid), process.cpuUsage(), performance.now()]
  let sent = 0
  const next = (): string | null => {
    if (performance.now() - startMs >= passMs) return null
    sent++
    return hasKeys ? postRequest(body, randomUUID()) : requestWithoutKey
  }
  await Promise.all(Array.from({ length: connections }, () => postEach(server.port, next)))
  const elapsedMs = performance.now() - startMs
  const serverCpuMs = cpuMsOf(server.pid) - serverStartMs
  const ownUsage = process.cpuUsage(ownStartUsage)
  const ownCpuMs = (ownUsage.user + ownUsage.system) / 1000

  const stored = await countStored()
  if (stored !== sent) throw new Error(`${server.name} has acknowledged ${sent} records, but stored ${stored}`)
  const system = hasKeys ? `${server.name}, Idempotency-Key` : server.name
  const name = `POSTs of ${recordBytes} B`
  record(figures, { name, system, unit: '/s' }, (sent * 1000) / elapsedMs)
  record(figures, { name: `${name}, server CPU`, system, unit: 'µs each' }, (serverCpuMs * 1000) / sent)
  record(figures, { name: `${name}, client CPU`, system, unit: '% of a core' }, (ownCpuMs * 100) / elapsedMs)
}
