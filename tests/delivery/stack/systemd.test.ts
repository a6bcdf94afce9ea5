import { execFileSync, spawnSync } from 'node:child_process'
import fs from 'node:fs'
import path from 'node:path'
import { ExitCode, loadConfig } from '@streambus/broker'
import { tempDir } from '@streambus/testkit'
import { expect, onTestFinished, test } from 'vitest'

const ROOT = path.resolve(import.meta.dirname, '../../..')
const UNIT = path.join(ROOT, 'deploy/systemd/streambus.service')
/** Where docs/DEPLOY.md puts the clone. */
const INSTALL_DIR = '/opt/streambus'
const text = fs.readFileSync(UNIT, 'utf8')

/** All values of a setting of the unit, in order. */
function valuesOf(name: string): string[] {
  return text.split('\n').flatMap(line => (line.startsWith(`${name}=`) ? [line.slice(name.length + 1)] : []))
}

function valueOf(name: string): string {
  expect(valuesOf(name), name).toHaveLength(1)
  return valuesOf(name)[0] as string
}

const environment = Object.fromEntries(
  valueOf('Environment')
    .split(' ')
    .map(pair => pair.split(/=(.*)/s).slice(0, 2) as [string, string])
)

test('what the unit starts is in a clone after npm ci, and starts a broker', () => {
  const words = valueOf('ExecStart').split(' ')
  const here = words.map(word => word.replace(INSTALL_DIR, ROOT))
  for (const file of here.filter(word => word.startsWith('/'))) expect(fs.existsSync(file), file).toBe(true)
  const help = execFileSync(here[0] as string, [...here.slice(1), '--help'], { encoding: 'utf8' })
  expect(help).toMatch(/^Usage: streambus start /)
  expect(fs.existsSync(valueOf('Documentation').replace('file:', '').replace(INSTALL_DIR, ROOT))).toBe(true)
})

test('its settings exist, and the data is where systemd makes a directory for it', async () => {
  const { values } = await loadConfig({ environment })
  const directory = `/var/lib/${valueOf('StateDirectory')}`
  expect(values['log.dirs']).toEqual([directory])
  expect(valueOf('RequiresMountsFor')).toBe(directory)
  expect(environment['NODE_COMPILE_CACHE']).toBe(`/var/cache/${valueOf('CacheDirectory')}`)
  expect(Number(valueOf('TimeoutStopSec')) * 1000).toBeGreaterThan(values['shutdown.grace.ms'] * 10)
})

test('it restarts after every exit code but that of a wrong setting', () => {
  expect(valueOf('Restart')).toBe('on-failure')
  expect(valueOf('RestartPreventExitStatus').split(' ').map(Number)).toEqual([ExitCode.config])
  const rows = fs.readFileSync(path.join(ROOT, 'docs/OPERATIONS.md'), 'utf8').matchAll(/^\| (\d+) \| /gm)
  expect(new Set([...rows].map(([, code]) => Number(code)))).toEqual(new Set(Object.values(ExitCode)))
})

const hasAnalyze = spawnSync('systemd-analyze', ['--version']).status === 0

test.skipIf(!hasAnalyze)('systemd finds nothing wrong with it', () => {
  const directory = tempDir('systemd')
  onTestFinished(() => directory.remove())
  // `systemd-analyze` checks that the unit's executables exist, so the copy points at this clone.
  const copy = path.join(directory.path, 'streambus.service')
  fs.writeFileSync(copy, text.replaceAll(INSTALL_DIR, ROOT))
  const { status, stdout, stderr } = spawnSync('systemd-analyze', ['verify', '--man=no', copy], { encoding: 'utf8' })
  const warnings = (stdout + stderr).split('\n').filter(line => line.includes('streambus'))
  expect([warnings, status]).toEqual([[], 0])
})
