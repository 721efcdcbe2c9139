using System.Runtime.InteropServices;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.StreamingNode.Keys;

/// <summary>Slots that have left a <see cref="KeyTable"/>, in ascending order. They are in memory until their file is written.</summary>
internal sealed class KeyRun(ReadOnlyMemory<ulong> unwritten, FileView? file) : IDisposable
{
    private const int Estimates = 3;
    private const int WriteSlots = 64 << 10;

    public int Count { get; } = file is null ? unwritten.Length : file.Bytes.Length / sizeof(ulong);

    /// <summary>The memory of the process that it takes. The system evicts the pages of a mapped file when it needs them.</summary>
    public long Bytes => file is { IsMapped: true } ? 0 : (long)Count * sizeof(ulong);

    public ReadOnlySpan<ulong> Slots => file is null ? unwritten.Span : MemoryMarshal.Cast<byte, ulong>(file.Bytes.Span);

    /// <summary>Writes the distinct slots of the runs to a file, which loses its name at once and so ends with the process.</summary>
    public static async ValueTask<KeyRun> MergeAsync(IReadOnlyList<KeyRun> runs, IDisk disk, string name, CancellationToken ct)
    {
        await disk.DeleteFileAsync(name, ct); // A crash may have left it.
        try
        {
            await using var file = await disk.OpenAsync(name, DiskOpenMode.CreateNew, ct);
            var (positions, buffer) = (new int[runs.Count], new byte[WriteSlots * sizeof(ulong)]);
            int count;
            while ((count = TakeLowest(runs, positions, MemoryMarshal.Cast<byte, ulong>(buffer.AsSpan()))) > 0)
            {
                await file.WriteAtAsync(file.Length, buffer.AsMemory(0, count * sizeof(ulong)), ct);
            }

            return new KeyRun(default, await file.ViewAsync(ct));
        }
        finally
        {
            await disk.DeleteFileAsync(name, CancellationToken.None);
        }
    }

    /// <summary>The slots from the first that is not below a hash. Hashes are uniform, so interpolation reads two or three pages.</summary>
    public ReadOnlySpan<ulong> From(ulong hash)
    {
        var slots = Slots;
        var slotsPerHash = slots.Length / (double)ulong.MaxValue;
        var at = 0;
        for (var step = 0; step < Estimates; step++)
        {
            at = (int)Math.Clamp(at + (((double)hash - slots[at]) * slotsPerHash), 0, slots.Length - 1);
        }

        while (at > 0 && slots[at - 1] >= hash)
        {
            at--;
        }

        while (at < slots.Length && slots[at] < hash)
        {
            at++;
        }

        return slots[at..];
    }

    /// <summary>Keeps the file mapped for a merge, even if its table is evicted meanwhile.</summary>
    public IDisposable Pin() => file?.Bytes.Pin() ?? default;

    public void Dispose() => file?.Dispose();

    private static int TakeLowest(IReadOnlyList<KeyRun> runs, int[] positions, Span<ulong> taken)
    {
        var heads = runs.Select((_, run) => HeadOf(run)).ToArray();
        var count = 0;
        while (count < taken.Length)
        {
            var lowest = heads.Min();
            if (lowest == ulong.MaxValue)
            {
                break;
            }

            taken[count++] = lowest;
            for (var run = 0; run < heads.Length; run++)
            {
                if (heads[run] == lowest)
                {
                    positions[run]++;
                    heads[run] = HeadOf(run);
                }
            }
        }

        return count;

        ulong HeadOf(int run) => positions[run] < runs[run].Count ? runs[run].Slots[positions[run]] : ulong.MaxValue;
    }
}
