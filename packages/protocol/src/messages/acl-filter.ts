// The ACL filter fields of DescribeAcls and DeleteAcls. Null matches any value.
import { fields, int8, string } from '../schema/index.ts'

export const ACL_FILTER = fields(
  int8('resourceTypeFilter'),
  string('resourceNameFilter', { nullable: '0+' }),
  int8('patternTypeFilter', { since: 1, fallback: 3 }),
  string('principalFilter', { nullable: '0+' }),
  string('hostFilter', { nullable: '0+' }),
  int8('operation'),
  int8('permissionType')
)
