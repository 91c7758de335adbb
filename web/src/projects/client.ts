import { createClient } from '@connectrpc/connect'
import { ChangeSetService } from '../api/gen/weir/v1/changeset_pb'
import { transport } from '../api/transport'

export const changeSets = createClient(ChangeSetService, transport)
