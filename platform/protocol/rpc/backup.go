package rpc

import (
	"context"

	"connectrpc.com/connect"

	weirv1 "github.com/weirstream/weir/platform/api/weir/v1"
	"github.com/weirstream/weir/platform/service/backup"
)

// backupHandler answers BackupService.
type backupHandler struct{ backup *backup.Service }

func (h *backupHandler) CreateBackup(ctx context.Context, r *connect.Request[weirv1.CreateBackupRequest], s *connect.ServerStream[weirv1.CreateBackupResponse]) error {
	return h.backup.Create(ctx, r.Msg, s.Send)
}

func (h *backupHandler) RestoreBackup(ctx context.Context, s *connect.ClientStream[weirv1.RestoreBackupRequest]) (*connect.Response[weirv1.RestoreBackupResponse], error) {
	return received(ctx, s, h.backup.Restore)
}
