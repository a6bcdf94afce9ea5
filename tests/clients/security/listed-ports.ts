// Compares the ports that a broker process lists at its start and in `doctor` with the sockets that it really has.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { readdirSync, readFileSync, readlinkSync, writeFileSync } from 'node:fs'
import path from 'node:path'
import { tempDir } from '@streambus/testkit'
import { expect } from 'vitest'
import { run } from './cli.ts'

const LISTEN_STATE = '0A'

interface Listed {
  readonly event: string
  readonly listener: string
  readonly port: number
  readonly encryption: string
  readonly authentication: string
}

/** Linux only. */
function listeningPorts(pid: number): number[] {
  const targets = readdirSync(`/proc/${pid}/fd`).flatMap(fd => {
    try {
      return readlinkSync(`/proc/${pid}/fd/${fd}`)
    } catch {
      // The descriptor was closed in the meantime.
      return []
    }
  })
  const tables = readdirSync(`/proc/${pid}/net`).filter(name => /^tcp6?$/.test(name))
  return tables
    .flatMap(name => readFileSync(`/proc/${pid}/net/${name}`, 'utf8').split('\n'))
    .map(line => line.trim().split(/\s+/))
    .filter(fields => fields[3] === LISTEN_STATE && targets.includes(`socket:[${fields[9]}]`))
    .map(fields => Number.parseInt(fields[1]?.split(':')[1] ?? '', 16))
}

/** Resolves with `NAME: encryption, authentication` for each port. `defaults`: a defaults file with free ports. */
export async function checkedPorts(command: string, defaults: string, isSecure: boolean): Promise<readonly string[]> {
  const directory = tempDir('ports')
  const STREAMBUS_DEFAULTS = path.join(directory.path, 'defaults.yaml')
  writeFileSync(STREAMBUS_DEFAULTS, defaults)
  const args = [command, 'start', '--log-dirs', directory.path, ...(isSecure ? ['--secure'] : [])]
  const child = spawn(process.execPath, args, { env: { STREAMBUS_DEFAULTS } })
  const ended = once(child, 'exit')
  let output = ''
  for (const stream of [child.stdout, child.stderr]) stream.on('data', chunk => (output += String(chunk)))
  try {
    await expect.poll(() => child.exitCode !== null || output.includes('"event":"broker_started"')).toBe(true)
    expect(child.exitCode, output).toBeNull()
    const lines = output.split('\n').filter(line => line.includes('"event":"port_open"'))
    const listed = lines.map(line => JSON.parse(line) as Listed)
    expect(new Set(listed.map(({ port }) => port))).toEqual(new Set(listeningPorts(child.pid as number)))
    const address = (found: Listed | undefined): string => `localhost:${found?.port}`
    const admin = address(listed.find(({ listener }) => listener === 'ADMIN'))
    const login = isSecure ? ['--command-config', path.join(directory.path, '.secure/admin.properties')] : []
    const { stdout: report } = await run(['-b', address(listed[0]), '--admin', admin, ...login, 'doctor', '--json'])
    expect(report.match(/encryption: /g)).toHaveLength(listed.length)
    for (const { port, encryption, authentication } of listed) {
      expect(report).toContain(`:${port}, encryption: ${encryption}, authentication: ${authentication}`)
    }
    return listed.map(({ listener, encryption, authentication }) => `${listener}: ${encryption}, ${authentication}`)
  } finally {
    child.kill('SIGKILL')
    await ended
    directory.remove()
  }
}

/** The built-in defaults on ports that the system chooses. */
export const LOCAL_DEFAULTS = ['listeners', 'admin.listener', 'schema.registry.listener', 'cluster.listener']
  .map(name => `${name}: 127.0.0.1:0\n`)
  .join('')
