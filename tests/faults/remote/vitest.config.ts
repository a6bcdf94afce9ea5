// Configures vitest for `npm run test:long minio`: the usual settings, and only this folder's tests.
import { defineConfig } from 'vitest/config'
import base from '../../../vitest.config.ts'

const { projects: _, ...test } = base.test ?? {}

export default defineConfig({ test: { ...test, include: ['tests/faults/remote/*.test.ts'] } })
