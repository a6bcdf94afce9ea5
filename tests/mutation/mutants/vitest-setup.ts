// Runs before each test file of the second stage.
import { expect } from 'vitest'
import { beginTestFile } from './test-preload.ts'

beginTestFile(expect.getState().testPath ?? '')
