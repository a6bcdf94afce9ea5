// Message schemas of DescribeMirrors (1030), which Kafka does not have.

import {
  api,
  array,
  boolean,
  fields,
  int32,
  int64,
  type Message,
  message,
  responseTo,
  string,
  struct
} from '../schema/index.ts'
import { MIRROR_DEFINITION } from './mirror-definition.ts'
import { RESULT } from './result-fields.ts'

/** A null `name` selects all mirrors. `includesBlockers` runs the checks of a promotion, which read the source. */
const describeMirrorsRequest = message({
  name: 'DescribeMirrorsRequest',
  versions: '0',
  flexible: '0+',
  fields: [
    string('name', { nullable: '0+', fallback: null }),
    boolean('includesBlockers', { fallback: false }),
    // Requests `inventory` instead of `mirrors`.
    boolean('isInventory', { fallback: false })
  ]
})

const PROBLEM = fields(string('kind'), string('subject'), string('message'))
const PROGRESS = fields(int64('offsetsLeft'), int64('bytesLeft'), int64('bytesPerSecond'), int64('lagMs'))

const INVENTORY = fields(
  array('mirrors', [
    string('name'),
    boolean('isPromoted'),
    struct('definition', MIRROR_DEFINITION),
    array('aclDigests', 'string'),
    array('quotaDigests', 'string'),
    // The selected groups that have settings and have not moved.
    array('groups', 'string')
  ]),
  // Includes the topics of deleted mirrors. `endOffsets` and `isForced` describe a promotion.
  array('topics', [
    string('name'),
    string('mirror'),
    string('state'),
    string('sourceTopicId'),
    array('endOffsets', 'int64'),
    boolean('isForced')
  ]),
  // The topic settings that follow the source.
  array('followedSettings', 'string')
)

/** The admin package's `MirrorStatus` describes the fields. A number that is unknown or not set is −1. */
const describeMirrorsResponse = responseTo(describeMirrorsRequest, [
  ...RESULT,
  array('mirrors', [
    string('name'),
    string('state'),
    string('sourceClusterId'),
    struct('definition', MIRROR_DEFINITION),
    ...PROGRESS,
    int64('timeLeftMs'),
    int64('cutAgeMs'),
    array('topics', [string('name'), string('state'), int32('partitions'), ...PROGRESS]),
    array('movedGroups', 'string'),
    array('problems', PROBLEM),
    array('blockers', PROBLEM, { nullable: '0+' }),
    array('missingBrokers', 'int32'),
    array('warnings', PROBLEM, { tag: 0 })
  ]),
  struct('inventory', INVENTORY, { nullable: '0+' })
])
export type DescribeMirrorsRequest = Message<typeof describeMirrorsRequest>
export type DescribeMirrorsResponse = Message<typeof describeMirrorsResponse>

export const describeMirrorsApi = api(1030, describeMirrorsRequest, describeMirrorsResponse)
