// Runs a real client as a child process that reports on stdout, line by line.
import { type ChildProcess, spawn } from 'node:child_process'
import readline from 'node:readline'
import { until } from '../../../tools/wait.ts'

/** Longer than a consumer's session timeout (45 s) and a producer's delivery timeout in Java (120 s). */
const WAIT_MS_MAX = 180_000

/** The child is killed when this process exits. */
export function spawnClient([command = '', ...args]: readonly string[], onLine: (line: string) => void): ChildProcess {
  const child = spawn(command, args, { stdio: ['pipe', 'pipe', 'inherit'] })
  const kill = (): void => void child.kill('SIGKILL')
  process.on('exit', kill)
  child.once('exit', () => process.off('exit', kill))
  readline.createInterface(child.stdout).on('line', onLine)
  return child
}

/** Waits for `condition`, which `what` describes. Rejects if the client exits, or after WAIT_MS_MAX. */
export function untilClient(child: ChildProcess, condition: () => boolean, what: string): Promise<void> {
  const check = (): boolean => {
    checkRunning(child)
    return condition()
  }
  return until(check, what, WAIT_MS_MAX)
}

/** Closes the client's stdin. Rejects unless the client was still running, and then exits with code 0. */
export async function endClient(child: ChildProcess): Promise<void> {
  checkRunning(child)
  child.stdin?.end()
  await until(() => statusOf(child) !== null, `${child.spawnargs.join(' ')} exits`, WAIT_MS_MAX)
  if (statusOf(child) !== 0) throw exitError(child)
}

function checkRunning(child: ChildProcess): void {
  if (statusOf(child) !== null) throw exitError(child)
}

function statusOf({ exitCode, signalCode }: ChildProcess): number | string | null {
  return exitCode ?? signalCode
}

function exitError(child: ChildProcess): Error {
  return new Error(`a client has exited unexpectedly with ${statusOf(child)}: ${child.spawnargs.join(' ')}`)
}
