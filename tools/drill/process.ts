// Alert drills that freeze the broker process or slow down its disk syncs.
import { type ChildProcess, spawn } from 'node:child_process'
import { mustRun } from './run-cli.ts'
import { type DrillContext, DrillError, pause, type Scenario } from './scenario.ts'

const TOPIC = 'alert-drill'
/** Above the critical threshold of EventLoopBlocked, but below the health check and session timeouts. */
const PAUSE_MS = 800
const RUN_MS = 700
/** The delay of each fsync, above the threshold of ProduceLatencyCritical. */
const SYNC_DELAY_US = 600_000

function pidOf({ pid }: DrillContext): number {
  if (pid === null) throw new DrillError('needs --pid, the process of a broker on this machine')
  return pid
}

function sendSignal(pid: number, signal: 'SIGSTOP' | 'SIGCONT'): void {
  try {
    process.kill(pid, signal)
  } catch (error) {
    throw new DrillError(`process ${pid} cannot be signalled: ${(error as Error).message}`)
  }
}

/** Alternately pauses the broker for `pauseMs` and lets it run for `runMs`. */
export async function pauseRepeatedly(stage: DrillContext, pauseMs: number, runMs: number): Promise<void> {
  const pid = pidOf(stage)
  try {
    while (!stage.signal.aborted) {
      sendSignal(pid, 'SIGSTOP')
      await pause(pauseMs, stage.signal)
      sendSignal(pid, 'SIGCONT')
      await pause(runMs, stage.signal)
    }
  } finally {
    sendSignal(pid, 'SIGCONT')
  }
}

/** Pauses the broker with SIGSTOP until the drill ends. */
export async function freezeBroker(stage: DrillContext): Promise<void> {
  const pid = pidOf(stage)
  sendSignal(pid, 'SIGSTOP')
  try {
    await pause(2 ** 31 - 1, stage.signal)
  } finally {
    sendSignal(pid, 'SIGCONT')
  }
}

/** Keeps producing, because an idle broker does not fsync. */
async function slowDisk(stage: DrillContext): Promise<void> {
  const { kill, ended } = injectInto(stage, 'fdatasync', `delay_exit=${SYNC_DELAY_US}`)
  try {
    await mustRun(stage.bootstrap, ['topic', 'create', TOPIC, '--if-not-exists'])
    while (!stage.signal.aborted) {
      await Promise.race([mustRun(stage.bootstrap, ['produce', TOPIC], ['drill\n']), ended])
      await pause(200, stage.signal)
    }
  } finally {
    kill()
    await mustRun(stage.bootstrap, ['topic', 'delete', TOPIC, '--if-exists'])
  }
}

export interface Injection {
  /** Rejects when strace exits or fails to start. */
  readonly ended: Promise<never>
  kill(): void
}

/**
 * Uses strace to inject `fault`, such as 'error=EIO' or 'delay_exit=9' (µs), into every `call` syscall of the broker.
 * With `path`, only syscalls on that file are affected.
 */
export function injectInto(stage: DrillContext, call: string, fault: string, path?: string): Injection {
  const what = ['-e', `trace=${call}`, '-e', `inject=${call}:${fault}`, ...(path === undefined ? [] : ['-P', path])]
  const strace = spawn('strace', ['-f', '-qq', '-o', '/dev/null', ...what, '-p', String(pidOf(stage))], {
    stdio: ['ignore', 'ignore', 'pipe']
  })
  return { ended: rejectOnExit(strace), kill: () => void strace.kill('SIGTERM') }
}

function rejectOnExit(strace: ChildProcess): Promise<never> {
  const { promise, reject } = Promise.withResolvers<never>()
  let stderr = ''
  strace.stderr?.setEncoding('utf8').on('data', (text: string) => {
    stderr += text
  })
  strace.on('error', error => reject(new DrillError(`strace does not start: ${error.message}`)))
  strace.on('exit', () => reject(new DrillError(`strace exited: ${stderr.trim() || 'no error output'}`)))
  // Avoids an unhandled rejection if no caller awaits the promise.
  promise.catch(() => {})
  return promise
}

export const processScenarios: readonly Scenario[] = [
  {
    name: 'broker-down',
    alerts: ['BrokerDown'],
    does: 'stops the process of the broker (SIGSTOP), so that nothing is answered, and lets it go on at the end',
    needs: ['pid'],
    minutes: 3,
    run: freezeBroker
  },
  {
    name: 'paused-broker',
    alerts: ['EventLoopBlocked'],
    does: `stops the process of the broker for ${PAUSE_MS} ms again and again`,
    needs: ['pid'],
    minutes: 12,
    run: stage => pauseRepeatedly(stage, PAUSE_MS, RUN_MS)
  },
  {
    name: 'slow-disk',
    alerts: ['HighProduceLatency', 'ProduceLatencyCritical', 'FlushSlow'],
    does: `makes every sync of the broker last ${SYNC_DELAY_US / 1000} ms longer (strace), and produces`,
    needs: ['pid'],
    minutes: 17,
    run: slowDisk
  }
]
