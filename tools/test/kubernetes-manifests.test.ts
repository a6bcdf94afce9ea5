import fs from 'node:fs'
import path from 'node:path'
import { expect, test } from 'vitest'
import { parse } from 'yaml'
import { CHART, DIGEST_FILE, manifestDigest } from '../kubernetes-manifests.ts'

const read = (file: string): string => fs.readFileSync(path.resolve(import.meta.dirname, '../..', file), 'utf8')

test('deploy/kubernetes was rendered from the current chart (npm run kubernetes:manifests)', () => {
  expect(read(DIGEST_FILE)).toBe(manifestDigest())
})

test('the chart has the version of the package', () => {
  const { version } = JSON.parse(read('package.json')) as { version: string }
  expect(parse(read(`${CHART}/Chart.yaml`))).toMatchObject({ version, appVersion: version })
})

test('the chart links to the shipped rules and dashboards', () => {
  for (const file of ['starter/streambus-alerts.yml', 'streambus-alerts.yml', 'streambus-recording.yml'])
    expect(read(`${CHART}/files/rules/${file}`)).toBe(read(`alerts/${file}`))
  const overview = 'streambus-overview.json'
  expect(read(`${CHART}/files/dashboards/${overview}`)).toBe(read(`dashboards/provisioned/${overview}`))
})
