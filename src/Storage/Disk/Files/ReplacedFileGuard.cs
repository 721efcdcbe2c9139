using System.Collections.Concurrent;
using MiniMilvus.Core.Errors;

namespace MiniMilvus.Storage.Disk;

// A folder that is restored under a running server breaks its open files without any error:
//
//   overwritten in place   the next append leaves a gap       so a write first looks for the previous one
//   deleted and recreated  appends go to a file with no name  so a flush then looks for the last write by name

/// <summary>Stops a process whose logs or journal were replaced by a copy (D2). No other process may write these files.</summary>
/// <param name="isGuarded">Receives a path relative to the disk.</param>
internal sealed class ReplacedFileGuard(Func<string, bool> isGuarded, Action<Exception> stop)
{
    /// <summary>Enough for the checksum of a record.</summary>
    private const int SampleBytes = 64;

    /// <summary>Only the newest writer of a file is checked, because it may have truncated what an earlier one wrote.</summary>
    private readonly ConcurrentDictionary<string, GuardedFile> _writers = [];
    private volatile string? _error;

    public IDiskFile Wrap(IDiskFile file, string path, string fullPath) =>
        isGuarded(path) ? _writers[fullPath] = new GuardedFile(this, file, fullPath) : file;

    private void Require(bool isIntact, GuardedFile file, string path)
    {
        if (!isIntact && _writers.GetValueOrDefault(path) == file)
        {
            _error ??= $"{path} was replaced or deleted while in use. Finish restoring the folder, and start the server again";
            stop(MiniMilvusException.Corrupted(_error));
        }

        if (_error is { } error)
        {
            throw new IOException(error);
        }
    }

    private sealed record Sample(long Offset, byte[] Bytes);

    private sealed class GuardedFile(ReplacedFileGuard guard, IDiskFile file, string path) : IDiskFile
    {
        private readonly byte[] _found = new byte[SampleBytes];
        private volatile Sample? _last;

        public long Length => file.Length;

        public async ValueTask WriteAtAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct)
        {
            var sample = await BeginWriteAsync(offset, bytes, ct);
            await file.WriteAtAsync(offset, bytes, ct);
            _last = sample;
        }

        public async ValueTask WriteAtAsync(long offset, IReadOnlyList<ReadOnlyMemory<byte>> bytes, CancellationToken ct)
        {
            var sample = await BeginWriteAsync(offset, bytes is [var first, ..] ? first : default, ct);
            await file.WriteAtAsync(offset, bytes, ct);
            _last = sample;
        }

        public async ValueTask FlushAsync(CancellationToken ct)
        {
            await file.FlushAsync(ct);
            guard.Require(_last is not { } last || IsFoundByName(last), this, path);
        }

        public ValueTask SetLengthAsync(long length, CancellationToken ct)
        {
            ForgetFrom(length);
            return file.SetLengthAsync(length, ct);
        }

        public ValueTask PreallocateAsync(long length, CancellationToken ct) => file.PreallocateAsync(length, ct);

        public ValueTask<int> ReadAtAsync(long offset, Memory<byte> buffer, CancellationToken ct) => file.ReadAtAsync(offset, buffer, ct);

        public ValueTask DisposeAsync()
        {
            guard._writers.TryRemove(new(path, this));
            return file.DisposeAsync();
        }

        private async ValueTask<Sample> BeginWriteAsync(long offset, ReadOnlyMemory<byte> bytes, CancellationToken ct)
        {
            ForgetFrom(offset);
            var read = _last is null ? 0 : await file.ReadAtAsync(_last.Offset, _found, ct);
            guard.Require(_last is null || _found.AsSpan(0, read).StartsWith(_last.Bytes), this, path);
            return new(offset, bytes[..Math.Min(bytes.Length, SampleBytes)].ToArray());
        }

        private void ForgetFrom(long offset) => _last = _last is { } last && last.Offset + last.Bytes.Length <= offset ? last : null;

        private bool IsFoundByName(Sample sample)
        {
            try
            {
                using var named = File.OpenHandle(path, share: FileShare.ReadWrite | FileShare.Delete);
                Span<byte> found = stackalloc byte[SampleBytes];
                return found[..RandomAccess.Read(named, found, sample.Offset)].StartsWith(sample.Bytes);
            }
            catch (Exception e) when (e is IOException or UnauthorizedAccessException)
            {
                return e is not (FileNotFoundException or DirectoryNotFoundException); // Running out of descriptors proves nothing.
            }
        }
    }
}
