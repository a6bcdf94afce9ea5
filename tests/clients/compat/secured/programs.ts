// Runs small Python, Java and Go client programs against a SASL_SSL listener.
import { cpSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { type TempDir, tempDir } from '@streambus/testkit'
import { FRANZ_GO } from '../../../support/client-commands.ts'
import { NO_PYTHON_CLIENTS, pythonWithClients } from '../groups/python-clients.ts'
import { run, runOk } from '../run.ts'
import { hasJava, kafkaClasspath, NO_KAFKA } from '../runtimes.ts'
import type { SecureRoundTrip, SecureTarget } from './entrance.ts'

const CLIENTS = path.join(import.meta.dirname, '../clients')
/** Go compiles its packages first. */
const TIMEOUT_MS = 600_000

function argumentsOf({ bootstrap, ca, login, topic, value }: SecureTarget, fetchesToken: boolean): readonly string[] {
  const { username, password } =
    'token' in login ? { username: 'ann', password: fetchesToken ? login.tokenUrl : login.token } : login
  return [bootstrap, ca, login.mechanism, username, password, topic, value]
}

const linesOf = (printed: Buffer): readonly string[] => printed.toString().trim().split('\n')

function withPython(library: 'confluent_kafka' | 'kafka'): SecureRoundTrip {
  return async target => {
    const python = await pythonWithClients()
    if (python === null) return NO_PYTHON_CLIENTS
    return linesOf(await runOk(python, [path.join(CLIENTS, 'secured.py'), library, ...argumentsOf(target, false)]))
  }
}

export const withConfluentPython = withPython('confluent_kafka')
export const withKafkaPython = withPython('kafka')

export const withJava: SecureRoundTrip = async target => {
  if (!(await hasJava())) return 'java is not on the PATH'
  const classpath = await kafkaClasspath()
  if (classpath === null) return NO_KAFKA
  const program = ['-cp', classpath, path.join(CLIENTS, 'Secured.java'), ...argumentsOf(target, true)]
  // Skip the client's log lines.
  return linesOf(await runOk('java', program)).flatMap(line => /^read: (.*)/.exec(line)?.[1] ?? [])
}

/** The Go program is compiled once for all SASL mechanisms. */
let compiled: Promise<string | null> | null = null
let compiledIn: TempDir | null = null

export function removeCompiled(): void {
  compiledIn?.remove()
}

async function compile(): Promise<string | null> {
  if ((await run('go', ['version'])).code !== 0) return null
  compiledIn = tempDir('franz-go')
  const home = compiledIn.path
  writeFileSync(path.join(home, 'go.mod'), 'module streambus.test/secured\n\ngo 1.27\n')
  cpSync(path.join(CLIENTS, 'secured.go'), path.join(home, 'main.go'))
  await runOk('go', ['-C', home, 'get', FRANZ_GO], { timeoutMs: TIMEOUT_MS })
  await runOk('go', ['-C', home, 'build', '-mod=mod', '-o', 'secured', '.'], { timeoutMs: TIMEOUT_MS })
  return path.join(home, 'secured')
}

export const withFranzGo: SecureRoundTrip = async target => {
  compiled ??= compile()
  const program = await compiled
  return program === null ? 'go is not on the PATH' : linesOf(await runOk(program, argumentsOf(target, false)))
}
