import { expect, test } from 'vitest'
import { findChromium } from '../../tools/chromium.ts'
import { measureConsole, TINY } from '../console/measure.ts'
import type { Figures } from '../figures.ts'
import { WatchedBroker } from '../scrape/watched-broker.ts'

const chromium = findChromium()

test.skipIf(chromium === null)('every page is timed, and the first view is small', async () => {
  const figures: Figures = new Map()
  const broker = await WatchedBroker.start({})
  try {
    await measureConsole({ broker, chromium: chromium ?? '' }, { sizes: TINY, repeats: 1 }, figures)
  } finally {
    await broker.discard()
  }
  const samples = (name: string, system: string): readonly number[] => figures.get(`${name}\n${system}`)?.samples ?? []
  expect(samples('until its data is seen', 'cluster')).toHaveLength(1)
  expect(samples('CPU time of the broker', 'live')).toHaveLength(1)
  expect(samples('loaded by then', 'home')[0]).toBeLessThan(150)
})
