import fs from 'node:fs'
import { loadConfig } from '@streambus/broker'
import { expect, test } from 'vitest'
import { inRepository, readText } from './files.ts'

const guide = readText('docs/DEPLOY.md')
const details = readText('docker/README.md')

test('docs/DEPLOY.md and docker/README.md name files that exist', () => {
  const pages = guide + details
  const named = [...pages.matchAll(/(?<![\w/.-])(?:docker|deploy|alerts|tools|docs)\/[\w./-]*\w(?![\w*-])/g)].map(
    ([file]) => file
  )
  expect(new Set(named).size).toBeGreaterThan(15)
  for (const file of named) expect(fs.existsSync(inRepository(file)), file).toBe(true)
})

test('docs/DEPLOY.md and docker/README.md name the versions of the Compose file and the Dockerfile', () => {
  const images = [...readText('docker/compose.yaml').matchAll(/image: (\S+:v?\d\S*)/g)].map(([, image]) => image ?? '')
  const versions = images.map(image => image.replace(/^.*:v?/, ''))
  expect(versions).toHaveLength(7)
  const list = /^Versions, looked up on [^]*?\n\n/m.exec(details)?.[0].replaceAll('\n', ' ')
  for (const version of versions) expect(list).toContain(` ${version}`)
  // The images that the commands for single containers use.
  const used = [...details.matchAll(/\b(?:prom|grafana|jaegertracing)\/[\w-]+:v?[\d.]+\d/g)].map(([image]) => image)
  expect(used.length).toBeGreaterThan(3)
  for (const image of used) expect(images).toContain(image)
  expect(guide).toContain(/^FROM (node:\S+)/m.exec(readText('docker/Dockerfile'))?.[1])
})

test('docs/DEPLOY.md gives settings that the broker takes', async () => {
  const example = /```sh\n(STREAMBUS_LISTENERS=[^`]+)```/.exec(guide)?.[1] ?? ''
  const pairs = example.trim().split('\n')
  expect(pairs).toHaveLength(3)
  const environment = Object.fromEntries(pairs.map(pair => pair.split(/=(.*)/s).slice(0, 2) as [string, string]))
  const { advertised } = await loadConfig({ environment })
  expect(advertised.map(({ host }) => host)).toEqual(['localhost', 'streambus'])
})
