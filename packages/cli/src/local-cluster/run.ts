// Runs several brokers on this machine until Ctrl-C, which stops them one by one.
import type { RunOptions } from '@streambus/broker'
import { ExitCode } from '../exit-codes.ts'
import type { Io } from '../io.ts'
import { BrokerProcess } from './broker-process.ts'
import type { BrokerPlan } from './plan.ts'
import type { ClusterTerminal } from './terminal.ts'

export interface SharedOptions extends RunOptions {
  /** The file of --apply. Every broker applies it, so it has been applied by the time the last broker is ready. */
  readonly applyFile?: string | undefined
  /** How long a broker that has exited stays down. */
  readonly restartDelayMs: number
  /** Formats the output on a terminal. If null, the brokers' log lines are passed on unchanged. */
  readonly terminal: ClusterTerminal | null
}

/** Runs the brokers until Ctrl-C or a failed start, and returns the exit code. */
export async function runBrokers(plans: readonly BrokerPlan[], sharedOptions: SharedOptions, io: Io): Promise<number> {
  const { terminal, restartDelayMs } = sharedOptions
  const stopSignal = Promise.withResolvers<'stopped'>()
  const removeInterruptHandler = io.onInterrupt(() => stopSignal.resolve('stopped'))
  const brokers = plans.map(({ nodeId, settings }) => {
    const format = io.stderr.isTty && terminal === null && { 'log.format': 'text' }
    const flags = { ...format, ...sharedOptions.flags, ...settings }
    const args = Object.entries(flags).flatMap(([name, value]) => ['--set', `${name}=${value}`])
    const file = sharedOptions.configFile === undefined ? [] : ['--config', sharedOptions.configFile]
    const apply = sharedOptions.applyFile === undefined ? [] : ['--apply', sharedOptions.applyFile]
    const log = (output: string): void => {
      const line = terminal?.format(output) ?? output
      // JSON log lines already carry the broker id.
      if (line !== '') io.stderr.line(line.startsWith('{') ? line : `broker ${nodeId}: ${line}`)
    }
    return new BrokerProcess({ clock: io.clock, args: [...file, ...apply, ...args], restartDelayMs, log })
  })
  const startups = brokers.map(broker => broker.start())
  const firstFailure = Promise.race(
    startups.map(async start => {
      const result = await start
      return typeof result === 'number' ? result : new Promise<never>(() => {})
    })
  )
  const result = await Promise.race([Promise.all(startups), firstFailure, stopSignal.promise])
  if (Array.isArray(result) && result.every(line => typeof line === 'string')) {
    io.stdout.line(readyLine(result))
    for (const line of terminal?.greeting(brokers.map(({ pid }) => pid)) ?? []) io.stderr.line(line)
    await stopSignal.promise
    if (terminal !== null) io.stderr.line('stopping the brokers, one at a time')
  }
  // Stop the first broker last, because it serves the console.
  for (const broker of brokers.toReversed()) await broker.stop()
  removeInterruptHandler()
  return typeof result === 'number' ? result : ExitCode.ok
}

/** Combines the brokers' ready lines into one line with all addresses and log directories. */
export function readyLine(lines: readonly string[]): string {
  const parts = lines.map(line => /^streambus ready: kafka (.*?), data in (.*), (admin .*)$/.exec(line) ?? [])
  const joinField = (index: 1 | 2): string => parts.map(part => part[index]).join(', ')
  return `streambus ready: kafka ${joinField(1)}, data in ${joinField(2)}, ${parts[0]?.[3]}`
}
