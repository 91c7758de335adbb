import { HistoryEvent_Kind as Kind } from '../api/gen/weir/v1/observe_pb'

/** eventKinds maps each kind of event to its label and severity. */
export const eventKinds: Record<Kind, [name: string, tone: string]> = {
  [Kind.UNSPECIFIED]: ['', 'rest'],
  [Kind.REVISION]: ['New revision', 'good'],
  [Kind.RESTART]: ['Restarted', 'hot'],
  [Kind.FAILED]: ['Failed', 'bad'],
  [Kind.WIDTH]: ['Rescaled', 'good'],
  [Kind.STOPPED]: ['Stopped', 'rest'],
  [Kind.RESUMED]: ['Resumed', 'good'],
  [Kind.FINISHED]: ['Finished', 'good'],
}
