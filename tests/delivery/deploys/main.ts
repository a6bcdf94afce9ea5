// `npm run test:long deploys`: an application with an embedded broker is deployed under load, in each common way.
import assert from 'node:assert/strict'
import fs from 'node:fs'
import path from 'node:path'
import { freePort, tempDir } from '@streambus/testkit'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { eventually } from '../../../tools/wait.ts'
import { Cleanup } from '../../faults/durability/cleanup.ts'
import { brokersExited } from '../../faults/embedded/application-process.ts'
import { packRelease } from '../../releases/upgrade/release.ts'
import { installed, step } from '../../support/installed.ts'
import { createProject, pack, run } from '../package/project.ts'
import { checkDevTools } from './dev-tools.ts'
import { METHODS, type Method } from './methods.ts'
import { checkRestore } from './restore.ts'
import { Site, type Version } from './site.ts'

const CHECKS: Readonly<Record<string, typeof checkRestore>> = { 'dev-tools': checkDevTools, restore: checkRestore }
const NAMES = Object.keys({ ...METHODS, ...CHECKS })
const USAGE = `usage: npm run test:long deploys -- [options]

Starts on 0.3.0, upgrades, rolls back and upgrades again. Later deploys change only the application, an option or the
release. No add may fail, and every acknowledged job must run. Needs Linux, npm and Git.

  --deploys N   deploys of each kind (default 20)
  --only NAMES  some of ${NAMES.join(', ')}
  --keep        keeps the folders and prints their location`

const RELEASE_0_3_0 = '569c946b7'
const NEWER_VERSION = '99.0.0'
const TOOLS = [
  'pm2@7.0.4',
  'nodemon@3.1.15',
  'next@16.5.3',
  'react@19.3.1',
  'react-dom@19.3.1',
  '@nestjs/common@12.9.0',
  '@nestjs/core@12.9.0',
  '@nestjs/platform-express@12.9.0'
]
const NPM_INSTALL = ['install', '--no-audit', '--no-fund', '--loglevel=error']
/** About three seconds of load after each deploy, in which a broker notices that its directory was deleted. */
const JOBS_BETWEEN_DEPLOYS = 120

const { values: flags } = parseOptions(USAGE, {
  options: { deploys: { type: 'string', default: '20' }, only: { type: 'string' }, keep: { type: 'boolean' } }
})
const [deployCount, names] = [Number(flags.deploys), flags.only?.split(',') ?? NAMES]
if (!Number.isSafeInteger(deployCount) || deployCount < 1 || names.some(name => !NAMES.includes(name)))
  exitWithUsage(USAGE)

const directory = tempDir('deploys')
const cleanup = new Cleanup()
cleanup.onSignals()
cleanup.add('folders', () => (flags.keep ? console.log(`the folders are in ${directory.path}`) : directory.remove()))

function install(name: string, tarball: string): string {
  const project = createProject(path.join(directory.path, name))
  run(project, ['npm', ...NPM_INSTALL, tarball])
  return path.join(project.folder, 'node_modules')
}

/** What each deploy ships, with the name of its change. */
async function versions(): Promise<(number: number) => readonly [change: string, version: Version]> {
  const tarball = pack(path.join(import.meta.dirname, '../../..'), directory.path)
  const earlier = { modules: install('earlier', await packRelease(RELEASE_0_3_0)), release: null, retentionHours: 200 }
  const [modules, newerModules] = [install('current', tarball), install('newer', tarball)]
  const manifest = path.join(newerModules, 'streambus/package.json')
  const fields = JSON.parse(fs.readFileSync(manifest, 'utf8')) as { readonly version: string }
  fs.writeFileSync(manifest, JSON.stringify({ ...fields, version: NEWER_VERSION }))
  const current = { modules, release: fields.version, retentionHours: 200 }
  const changed = { ...current, retentionHours: 300 }
  const first = [
    ['start', earlier],
    ['from 0.3.0', current],
    ['back to 0.3.0', earlier],
    ['from 0.3.0', current]
  ] as const
  const cycle = [
    ['application', current],
    ['option', changed],
    ['upgrade', { ...changed, modules: newerModules, release: NEWER_VERSION }],
    ['rollback', changed],
    ['application', changed],
    ['option', current]
  ] as const
  return number => first[number] ?? cycle[(number - first.length) % cycle.length] ?? cycle[0]
}

/** The broker has this release and option, and can still load the console's files. */
async function checkBroker({ dataDir }: Site, { release, retentionHours }: Version): Promise<void> {
  const { application, settings, adminUrl, credentials } = JSON.parse(
    fs.readFileSync(path.join(dataDir, '.embedded/broker.json'), 'utf8')
  )
  assert.equal(application?.release.split(' ')[0] ?? null, release)
  assert.equal(settings.variables.STREAMBUS_LOG_RETENTION_HOURS, String(retentionHours))
  const headers = { accept: 'text/html', authorization: `Basic ${btoa(`admin:${credentials.password}`)}` }
  assert.equal((await fetch(adminUrl, { headers })).status, 200)
}

async function deployAll(site: Site, method: Method): Promise<string> {
  const pauses = new Map<string, number>()
  for (let number = 0; number <= deployCount; number++) {
    const [change, version] = versionOf(number)
    const logLength = fs.statSync(site.errorLog).size
    await method.deploy(version, number)
    await site.load.acknowledges(JOBS_BETWEEN_DEPLOYS)
    await eventually(() => checkBroker(site, version), 30_000, 200)
    const log = fs.readFileSync(site.errorLog).subarray(logLength).toString()
    // An application of 0.3.0 reports every end of its broker.
    if (!change.includes('0.3.0')) assert.doesNotMatch(log, /restarting it|killing it/, `deploy ${number} (${change})`)
    const pauseMs = site.load.takeLongestAddMs()
    if (number > 0) pauses.set(change, Math.max(pauses.get(change) ?? 0, pauseMs))
  }
  const longest = [...pauses].map(([change, ms]) => `${change} ${(ms / 1000).toFixed(1)} s`)
  return `${deployCount} deploys; ${await site.load.verify()}\n        longest add: ${longest.join(', ')}`
}

const tools = await installed('streambus-deploys', TOOLS, async (home, packages) => {
  createProject(home)
  await step('npm', ...NPM_INSTALL, '--prefix', home, ...packages)
})
const versionOf = await versions()
for (const name of names) {
  const site = new Site(path.join(directory.path, name), tools)
  const method = METHODS[name]?.(site, await freePort())
  const end = cleanup.add(name, async () => {
    await method?.end?.()
    await site.killAll()
    await brokersExited(site.folder)
  })
  try {
    console.log(`ok      ${name}: ${await (method ? deployAll(site, method) : CHECKS[name]?.(site, versionOf(1)[1]))}`)
  } catch (error) {
    process.exitCode = 1
    console.log(`FAILED  ${name}: ${(error as Error).message}\n${fs.readFileSync(site.errorLog, 'utf8').slice(-3_000)}`)
  } finally {
    await end()
  }
}
await cleanup.run()
