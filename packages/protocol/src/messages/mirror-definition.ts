// The fields that define a mirror. A number that is not set is −1.
import { array, boolean, fields, int32, int64, string } from '../schema/index.ts'

export const MIRROR_DEFINITION = fields(
  array('bootstrap', 'string'),
  string('credentials', { nullable: '0+' }),
  string('topics'),
  string('excludedTopics', { nullable: '0+' }),
  string('groups'),
  string('schemaRegistry', { nullable: '0+' }),
  int32('replicationFactor'),
  int64('bytesPerSecond'),
  boolean('copiesAcls'),
  boolean('copiesQuotas'),
  boolean('isStandby')
)
