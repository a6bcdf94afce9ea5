import { expect, test, vi } from 'vitest'
import { Log, SILENT_LOG_REPORTER } from '../src/index.ts'
import { DIRECTORY, newDisk, SMALL, TestClock } from './helpers.ts'

test.each(['reporter', 'probe'])('a log reports its events to the option %s', name => {
  const opened = vi.fn()
  const options = { disk: newDisk(), directory: DIRECTORY, config: SMALL, clock: new TestClock(), cleanStart: false }
  Log.open({ ...options, onFatal() {}, [name]: { ...SILENT_LOG_REPORTER, opened } })
  expect(opened).toHaveBeenCalledOnce()
})
