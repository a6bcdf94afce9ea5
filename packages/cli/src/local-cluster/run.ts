// Runs several brokers on this machine until Ctrl-C, which stops them one by one.
import type { RunOptions } from '@streambus/broker'
import { ExitCode } from '../exit-codes.ts'
import type { Io } from '../io.ts'
import { BrokerProcess } from './broker-process.ts'
import type { BrokerPlan } from './plan.ts'

export interface SharedOptions extends RunOptions {
  /** Every broker applies this resource file, so the last one to join does so before it reports ready. */
  readonly applyFile?: string | undefined
}

/** `shared` has the options that all brokers share. Returns the exit code. */
export async function runBrokers(plans: readonly BrokerPlan[], shared: SharedOptions, io: Io): Promise<number> {
  const stopped = Promise.withResolvers<'stopped'>()
  const undo = io.onInterrupt(() => stopped.resolve('stopped'))
  const brokers = plans.map(({ nodeId, settings }) => {
    const flags = { ...(io.stderr.isTty && { 'log.format': 'text' }), ...shared.flags, ...settings }
    const args = Object.entries(flags).flatMap(([name, value]) => ['--set', `${name}=${value}`])
    const file = shared.configFile === undefined ? [] : ['--config', shared.configFile]
    const apply = shared.applyFile === undefined ? [] : ['--apply', shared.applyFile]
    // JSON log lines already carry the broker id.
    const log = (line: string): void => io.stderr.line(line.startsWith('{') ? line : `broker ${nodeId}: ${line}`)
    return new BrokerProcess({ clock: io.clock, args: [...file, ...apply, ...args], log })
  })
  const started = brokers.map(broker => broker.start())
  const failed = Promise.race(
    started.map(async start => {
      const result = await start
      return typeof result === 'number' ? result : new Promise<never>(() => {})
    })
  )
  const result = await Promise.race([Promise.all(started), failed, stopped.promise])
  if (Array.isArray(result) && result.every(line => typeof line === 'string')) {
    io.stdout.line(readyLine(result))
    await stopped.promise
  }
  // Stop the first broker last, because it serves the console.
  for (const broker of brokers.toReversed()) await broker.stop()
  undo()
  return typeof result === 'number' ? result : ExitCode.ok
}

/** Combines the brokers' ready lines into one line with all addresses and log directories. */
export function readyLine(lines: readonly string[]): string {
  const parts = lines.map(line => /^streambus ready: kafka (.*?), data in (.*), (admin .*)$/.exec(line) ?? [])
  const all = (at: 1 | 2): string => parts.map(part => part[at]).join(', ')
  return `streambus ready: kafka ${all(1)}, data in ${all(2)}, ${parts[0]?.[3]}`
}
