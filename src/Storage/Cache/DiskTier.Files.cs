using System.Buffers;
using System.Runtime.InteropServices;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Cache;

/// <summary>Receives the chunks of an object, in order.</summary>
internal delegate ValueTask ChunkWriter(ReadOnlyMemory<byte> chunk);

// Reading and writing of pinned files. A disk error never reaches the caller: it becomes a miss.
internal sealed partial class DiskTier
{
    private const int VerifyBufferBytes = 256 * 1024;

    /// <summary>False once the disk has returned a heap copy instead of a mapping.</summary>
    public bool CanMap { get; private set; } = true;

    /// <summary>Returns the new file, pinned but not yet published, or null if the disk cannot take it.</summary>
    public async ValueTask<CachedFile?> TryWriteAsync(string key, long bytes, Func<ChunkWriter, ValueTask> produce, CancellationToken ct)
    {
        var reserved = CachedFile.RoundToBlocks(bytes);
        if (bytes > Array.MaxLength || !MayAccept(key) || !await TryReserveAsync(reserved, ct))
        {
            return null;
        }

        var file = new CachedFile(source, Interlocked.Increment(ref _serial), bytes, key) { Pins = 1 };
        var (offset, crc) = (0L, Crc32C.Start);
        try
        {
            await using (var handle = await disk.OpenAsync(file.Path, DiskOpenMode.CreateNew, ct))
            {
                await produce(async chunk =>
                {
                    await handle.WriteAtAsync(offset, chunk, ct);
                    (offset, crc) = (offset + chunk.Length, Crc32C.Append(crc, chunk.Span));
                    Interlocked.Add(ref _unwrittenBytes, -chunk.Length);
                });
            }

            // No fsync: the checksum detects what a power failure loses.
            file.Checksum = Crc32C.Finish(crc);
            await disk.RenameAsync(file.PathWith(null), file.Path, ct);
            lock (sync)
            {
                _failedAt = null;
                return Pin(file);
            }
        }
        catch (IOException e)
        {
            Pause(e);
            return null;
        }
        finally
        {
            Interlocked.Add(ref _unwrittenBytes, offset - reserved);
            Unpin(file);
        }
    }

    /// <summary>Returns null on a miss. The content is verified only if the range covers the whole file.</summary>
    public async ValueTask<byte[]?> TryReadAsync(string key, long offset, long bytes, CancellationToken ct)
    {
        if (TryPin(key) is not { } file)
        {
            return null;
        }

        try
        {
            await using var handle = await disk.OpenAsync(file.Path, DiskOpenMode.Read, ct);
            Require(handle.Length == file.Bytes);
            var from = Math.Min(offset, file.Bytes);
            var content = GC.AllocateUninitializedArray<byte>((int)Math.Min(bytes, file.Bytes - from));
            Require(await handle.ReadAtAsync(from, content, ct) == content.Length);
            Require(content.Length < file.Bytes || Crc32C.Of(content) == file.Checksum);
            return content;
        }
        catch (IOException)
        {
            DropDamaged(file);
            return null;
        }
        finally
        {
            Unpin(file);
        }
    }

    /// <summary>Verifies and maps a pinned file; unless that succeeds, it is unpinned. Calls for one file must not overlap.</summary>
    public async ValueTask<bool> TryMapAsync(CachedFile file, CancellationToken ct)
    {
        try
        {
            file.Mapping ??= await MapAsync(file, ct);
            return true;
        }
        catch (IOException)
        {
            DropDamaged(file);
            return false;
        }
        finally
        {
            if (file.Mapping is null)
            {
                Unpin(file);
            }
        }
    }

    /// <summary>Returns a view of a mapped file with a pin of its own.</summary>
    public FileView View(CachedFile file)
    {
        lock (sync)
        {
            return FileView.Of(new PinnedMapping(this, Pin(file)), file.Mapping!.IsMapped).WithChecksum(file.Checksum!.Value);
        }
    }

    /// <summary>Verifies with ordinary reads, because a bad sector under a mapping would kill the process.</summary>
    private async ValueTask<FileView> MapAsync(CachedFile file, CancellationToken ct)
    {
        await using var handle = await disk.OpenAsync(file.Path, DiskOpenMode.Read, ct);
        using var buffer = MemoryPool<byte>.Shared.Rent(VerifyBufferBytes);
        var (offset, crc) = (0L, Crc32C.Start);
        while (await handle.ReadAtAsync(offset, buffer.Memory, ct) is > 0 and var read)
        {
            (offset, crc) = (offset + read, Crc32C.Append(crc, buffer.Memory.Span[..read]));
        }

        Require(offset == file.Bytes && Crc32C.Finish(crc) == file.Checksum);
        var view = await handle.ViewAsync(ct);
        if (!view.IsMapped && file.Bytes > 0)
        {
            CanMap = false;
        }

        return view;
    }

    private static void Require(bool isIntact)
    {
        if (!isIntact)
        {
            throw new IOException("a cached file does not match the length or checksum in its name");
        }
    }

    private void DropDamaged(CachedFile file)
    {
        lock (sync)
        {
            _damagedFiles += Drop(file) ? 1 : 0;
        }
    }

    private sealed class PinnedMapping(DiskTier tier, CachedFile file) : IMemoryOwner<byte>
    {
        private bool _isDisposed;

        public Memory<byte> Memory => MemoryMarshal.AsMemory(file.Mapping!.Bytes);

        public void Dispose()
        {
            if (!Interlocked.Exchange(ref _isDisposed, true))
            {
                tier.Unpin(file);
            }
        }
    }
}
