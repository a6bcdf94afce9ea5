// `npm run test:long kubernetes`: installs and upgrades the Helm chart against a real control plane on loopback.
import fs from 'node:fs'
import os from 'node:os'
import path from 'node:path'
import { exitWithUsage, parseOptions } from '../../../tools/script-options.ts'
import { hasProgram } from '../stack/files.ts'
import { checkDiscoveredAddresses, checkGrowingCluster, checkSecuredCluster } from './broker-checks.ts'
import { checkChart } from './chart-checks.ts'
import { ControlPlane, PROGRAMS } from './control-plane.ts'
import { createNodes } from './kubelet.ts'
import { defineCustomResources } from './operators.ts'
import type { Step } from './release.ts'
import { checkManifests, checkUpdates } from './update-checks.ts'

const SCENARIOS: Readonly<Record<string, (plane: ControlPlane, step: Step, previous?: string) => Promise<void>>> = {
  chart: checkChart,
  manifests: checkManifests,
  updates: checkUpdates,
  secured: checkSecuredCluster,
  growing: checkGrowingCluster,
  addresses: checkDiscoveredAddresses
}

const USAGE = `usage: npm run test:long kubernetes -- [--programs DIR] [--previous DIR] [SCENARIO...]

Needs Linux, and ${PROGRAMS.join(', ')}. It never uses your kubeconfig.

  --programs DIR  searched before the PATH (default: $STREAMBUS_TEST_KUBERNETES)
  --previous DIR  deploy/kubernetes/cluster of an earlier release, to upgrade from
  SCENARIO        ${Object.keys(SCENARIOS).join(', ')} (default: all)`

const { values, positionals } = parseOptions(USAGE, {
  options: { programs: { type: 'string' }, previous: { type: 'string' } },
  allowPositionals: true
})
if (positionals.some(name => !Object.hasOwn(SCENARIOS, name))) exitWithUsage(USAGE)
const programs = values.programs ?? process.env['STREAMBUS_TEST_KUBERNETES']
if (programs !== undefined) process.env['PATH'] = `${path.resolve(programs)}${path.delimiter}${process.env['PATH']}`
const missing = PROGRAMS.filter(program => !hasProgram(program))
if (missing.length > 0) exitWithUsage(USAGE, `not found: ${missing.join(', ')}`)

const plane = new ControlPlane(fs.mkdtempSync(path.join(os.tmpdir(), 'streambus-kubernetes-')))
const failed: string[] = []
try {
  await stepOf('control plane')(`starts, with logs in ${plane.folder}`, () => plane.start())
  await createNodes(plane)
  await defineCustomResources(plane)
  for (const [name, check] of Object.entries(SCENARIOS)) {
    if (positionals.length > 0 && !positionals.includes(name)) continue
    // A step builds on the previous ones, so a failure ends its scenario.
    await check(plane, stepOf(name), values.previous).catch((error: unknown) => {
      failed.push(name)
      console.error(error)
    })
  }
} finally {
  await plane.stop()
}
if (failed.length === 0) fs.rmSync(plane.folder, { recursive: true })
console.log(failed.length === 0 ? '\npassed' : `\nfailed: ${failed.join(', ')}; the logs are in ${plane.folder}`)
process.exitCode = failed.length === 0 ? 0 : 1

function stepOf(scenario: string): Step {
  return async (name, run) => {
    let result = 'FAIL'
    try {
      await run()
      result = 'ok  '
    } finally {
      console.log(`${result}  ${scenario}: ${name}`)
    }
  }
}
