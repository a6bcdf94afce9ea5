// `streambus start`: runs a broker in this process until it is signalled to stop.
import { existsSync, readFileSync } from 'node:fs'
import path from 'node:path'
import type { RunOptions } from '@streambus/broker'
import { ExitCode } from '../exit-codes.ts'
import { type Call, type Io, warn } from '../io.ts'
import type { SharedOptions } from '../local-cluster/run.ts'
import { greeting } from '../output/greeting.ts'
import { lastValues, parsePairs } from '../usage-error.ts'

const RESTART_DELAY_MS = 2_000
/** `npm run cluster` is for trying things out: a killed broker stays down until the diagnosis has reported it. */
const TRIAL_RESTART_DELAY_MS = 30_000

export interface StartOptions {
  readonly config?: string
  readonly set?: readonly string[]
  readonly listeners?: string
  readonly adminListener?: string
  readonly httpListener?: string
  readonly logDirs?: string
  readonly join?: string
  readonly brokers?: number
  readonly localCluster?: boolean
  readonly withParent?: boolean
  readonly requireData?: boolean
  readonly secure?: boolean
  readonly apply?: string
}

/** Resolves to the broker's exit code. */
export async function start(call: Call<StartOptions>): Promise<number> {
  const { io, options } = call
  if (options.withParent === true) stopWithParent()
  try {
    const baseOptions = settingsFromFlags(options, message => warn(io, message))
    const file = options.apply ?? (io.env['STREAMBUS_APPLY']?.trim() || undefined)
    const hook =
      file === undefined ? {} : await (await import('../apply/at-start.ts')).applyHook(file, baseOptions, call)
    const runOptions =
      options.secure === true
        ? await (await import('../secure/secured-start.ts')).securedStart(baseOptions, io, options.brokers)
        : baseOptions
    if (options.brokers !== undefined) {
      const restartDelayMs = options.localCluster === true ? TRIAL_RESTART_DELAY_MS : RESTART_DELAY_MS
      return await startLocalCluster(options.brokers, { ...runOptions, applyFile: file, restartDelayMs }, io)
    }
    const { runBroker } = await import('@streambus/broker')
    return await runBroker({
      ...runOptions,
      ...hook,
      greeting: (config, { admin, http }) => greeting({ config, admin, http, workingDirectory: process.cwd() })
    })
  } catch (error) {
    const { ConfigErrors } = await import('@streambus/broker/config')
    if (!(error instanceof ConfigErrors)) throw error
    io.stderr.line(error.message)
    return ExitCode.usage
  }
}

/** Shuts down when the parent process closes the IPC channel or exits, even if it was killed. */
function stopWithParent(): void {
  // On Windows a real SIGTERM terminates the process, so it is sent only if the broker has no handler yet.
  const stop = (): boolean => process.emit('SIGTERM', 'SIGTERM') || process.kill(process.pid, 'SIGTERM')
  if (process.send !== undefined && !process.connected) stop()
  else process.once('disconnect', stop)
}

async function startLocalCluster(count: number, runOptions: Omit<SharedOptions, 'terminal'>, io: Io): Promise<number> {
  const { startConfig } = await import('@streambus/broker/config')
  const [
    { planBrokers },
    { runBrokers },
    { ClusterTerminal },
    { isBriefStartup, localClusterId, portProblem },
    { nodeDisk, nodePrng }
  ] = await Promise.all([
    import('../local-cluster/plan.ts'),
    import('../local-cluster/run.ts'),
    import('../local-cluster/terminal.ts'),
    import('@streambus/broker/local-cluster'),
    import('@streambus/base/node')
  ])
  const input = { ...runOptions, environment: io.env, readFile: (file: string) => readFileSync(file) }
  const config = await startConfig(input)
  const plans = planBrokers(count, config)
  const configs = await Promise.all(
    plans.map(({ settings }) => startConfig({ ...input, flags: { ...runOptions.flags, ...settings } }))
  )
  const problem = await portProblem(configs, io.clock)
  if (problem !== null) {
    io.stderr.line(problem)
    return ExitCode.failure
  }
  // Warn if a single broker has used this directory, because the user would expect its topics in the cluster.
  const singleBrokerDir = config.values['log.dirs'].find(directory =>
    existsSync(path.join(directory, 'meta.properties'))
  )
  if (singleBrokerDir !== undefined) {
    io.stderr.line(
      `note: the topics of the single broker in ${singleBrokerDir} are not in this cluster, and stay unchanged.`
    )
    io.stderr.line('To grow that broker into a cluster instead, start other brokers with --join.')
  }
  const flags = { ...runOptions.flags, 'cluster.id': localClusterId(configs, nodeDisk, nodePrng) }
  const isColoured = !io.env['NO_COLOR']
  const terminal = isBriefStartup(config, io.stderr.isTty) ? new ClusterTerminal(config, { isColoured }) : null
  return runBrokers(plans, { ...runOptions, flags, terminal }, io)
}

/** Converts the flags into settings. */
export function settingsFromFlags(options: StartOptions, onWarning?: (message: string) => void): RunOptions {
  const flags: Record<string, string> = Object.create(null) as Record<string, string>
  for (const [name, value] of lastValues(parsePairs(options.set ?? [], '--set'), '--set', onWarning))
    flags[name] = value
  const dedicatedFlags = [
    ['--listeners', 'listeners', options.listeners],
    ['--admin-listener', 'admin.listener', options.adminListener],
    ['--http-listener', 'http.listener', options.httpListener],
    ['--log-dirs', 'log.dirs', options.logDirs],
    ['--join', 'cluster.join', options.join],
    ['--require-data', 'log.dirs.require.data', options.requireData === true ? 'true' : undefined]
  ] as const
  for (const [flag, name, value] of dedicatedFlags) {
    if (value === undefined) continue
    if ((flags[name] ?? value) !== value) onWarning?.(`${flag} overrides --set ${name}`)
    flags[name] = value
  }
  return options.config === undefined ? { flags } : { configFile: options.config, flags }
}
