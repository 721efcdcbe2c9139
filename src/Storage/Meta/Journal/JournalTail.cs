using System.Buffers;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Meta;

/// <summary>The newest journal as recovery read it. A store continues in it if the disk has no space for a new generation.</summary>
/// <param name="Offset">The end of the last valid record.</param>
/// <param name="Next">The sequence that belongs at that offset.</param>
internal sealed record JournalTail(string Path, byte[] Bytes, int Offset, long Next)
{
    /// <summary>
    /// Writes the valid records again, because a failed flush may have left them only in memory, and erases the torn tail (W16).
    /// </summary>
    /// <returns>The offset of the next record.</returns>
    public async ValueTask<long> RewriteAsync(IDiskFile file, MetaState state, CancellationToken ct)
    {
        var records = new ArrayBufferWriter<byte>();
        records.Write(Bytes.AsSpan(0, Offset));

        // A snapshot can be ahead of its journal. Empty records keep the sequences consecutive; recovery skips them.
        for (var sequence = Next; sequence <= state.Sequence; sequence++)
        {
            MetaJournalFormat.Append(new MetaRecord.Write(sequence, state.Revision, []), durable: 0, records);
        }

        await file.WriteAtAsync(0, [records.WrittenMemory, new byte[Math.Max(0, Bytes.Length - records.WrittenCount)]], ct);
        await file.FlushAsync(ct);
        return records.WrittenCount;
    }
}
