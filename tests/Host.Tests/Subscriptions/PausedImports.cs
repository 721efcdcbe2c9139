using MiniMilvus.Storage.Imports;

namespace MiniMilvus.Host.Tests.Subscriptions;

/// <summary>Pauses an import before it reads its last file.</summary>
internal sealed class PausedImports
{
    public const string LastFile = "last.json";

    private TaskCompletionSource _paused = new(), _continued = new();

    /// <returns>Completes when the next import has paused.</returns>
    public Task Pause()
    {
        _paused = new(TaskCreationOptions.RunContinuationsAsynchronously);
        _continued = new(TaskCreationOptions.RunContinuationsAsynchronously);
        return _paused.Task;
    }

    public void Continue() => _continued.SetResult();

    public IImportFiles Wrap(IImportFiles files) => new Files(this, files);

    private sealed class Files(PausedImports owner, IImportFiles inner) : IImportFiles
    {
        private int _opened;

        public string Place => inner.Place;

        public async ValueTask<Stream> OpenAsync(string path, CancellationToken ct)
        {
            if (path == LastFile && ++_opened % 2 == 0) // An import first opens every file to measure it.
            {
                owner._paused.TrySetResult();
                await owner._continued.Task.WaitAsync(ct);
            }

            return await inner.OpenAsync(path, ct);
        }
    }
}
