// The named mutants of what a mirror copies besides records.
import type { NamedMutant } from './mutant.ts'

export const MIRROR_RESOURCE_MUTANTS: readonly NamedMutant[] = [
  {
    id: 'mg1',
    name: 'a group moves while it has members at the source',
    file: 'mirror/groups/blockers.ts',
    within: 'sourceBlocker',
    text: "state === 'active'",
    replacement: 'false',
    mirror: ['groups']
  },
  {
    id: 'mg2',
    name: 'a rejoin keeps group offsets beyond its truncation',
    file: 'mirror/reverse/group-offsets.ts',
    within: 'loweredOffsets',
    text: 'consumedOffset > endOffset',
    replacement: 'false',
    mirror: ['standby', 'forced', 'reversal', 'groups']
  }
]
