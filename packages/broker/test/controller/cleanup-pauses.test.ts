import { expect, test } from 'vitest'
import { CLEANUP_PAUSE } from '../../src/config/cleanup-pause.ts'
import { withPauseRule } from '../../src/controller/cleanup-pauses.ts'
import { MetadataState } from '../../src/metadata/image.ts'
import { TOPIC_RECOVERY_VERSION } from '../../src/rpc/table.ts'

test('below metadata.version 29, only the pause that a restore has set can be changed', () => {
  const image = new MetadataState()
  image.applyAll([
    { type: 'protocol-version', version: TOPIC_RECOVERY_VERSION - 1 },
    { type: 'topic', name: 'restored', id: 'a' },
    { type: 'config', resource: 'topic', name: 'restored', key: CLEANUP_PAUSE, value: '24h' }
  ])
  const changes = new Map([[CLEANUP_PAUSE, '3d']])
  const rules = withPauseRule(image, { configProblem: () => null, configChanges: () => changes })
  const alter = (name: string) =>
    rules.configChanges(
      { resource: 'topic', name, validateOnly: false, isReplacement: false, operations: [] },
      new Map()
    )
  expect(rules.configProblem(changes, 'other')).toContain('feature set metadata.version=29')
  expect(alter('other')).toHaveProperty('errorCode')
  expect(alter('restored')).toEqual(changes)
  image.apply({ type: 'protocol-version', version: TOPIC_RECOVERY_VERSION })
  expect(alter('other')).toEqual(changes)
})
