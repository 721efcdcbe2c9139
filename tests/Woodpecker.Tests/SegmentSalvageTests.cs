using System.Buffers.Binary;
using System.Text;
using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage.Checksums;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>
/// A damaged segment is written anew: every entry that is left stays where it was, whatever is damaged and whenever the power goes.
/// </summary>
public sealed class SegmentSalvageTests
{
    private const int Filling = 1000;
    private static readonly CancellationToken Never = CancellationToken.None;
    private static readonly int[] s_blocks = [1, 3, 1, 2, 4, 1];
    private static readonly int s_entries = s_blocks.Sum();

    private static LogInspector Inspector(Simulated test) => new(test.Disk.Mount(), async ct => await test.Meta.RangeAsync("", ct));

    /// <summary>Blocks of 1 to 4 entries in segment 0; when it is finished, another one in segment 1.</summary>
    private static async Task<Simulated> WrittenAsync(bool isFinished)
    {
        var test = new Simulated();
        var writer = await test.CreateAsync(test.Start());
        var number = 0;
        foreach (var count in s_blocks)
        {
            var entries = Enumerable.Range(0, count).Select(_ => (ReadOnlyMemory<byte>)TestLog.Entry(number++, 50)).ToArray();
            await (await writer.AppendBatchAsync(entries, isRefusable: false, Never))[^1].Durable;
        }

        test.Disk.Kill();
        if (isFinished)
        {
            await TestLog.AppendAsync(await test.Start().OpenWriterAsync(TestLog.Name, new Term(2), Never), number);
            test.Disk.Kill();
        }

        return test;
    }

    private static async Task<List<BlockInspection>> BlocksAsync(Simulated test)
    {
        var inspector = Inspector(test);
        var log = await inspector.InspectAsync(TestLog.Name, Never);
        return await inspector.BlocksAsync(log, log.Segments[0], payloads: true, Never).ToListAsync();
    }

    /// <summary>The entries that were lost.</summary>
    private static async Task<(List<int> Lost, string? Kept)> RepairAsync(Simulated test)
    {
        var inspector = Inspector(test);
        var log = await inspector.InspectAsync(TestLog.Name, Never);
        var salvage = new SegmentSalvage(inspector, test.Disk.Mount());
        var lost = new List<int>();
        await foreach (var stretch in SegmentSalvage.StretchesAsync(inspector, log, log.Segments[0], Never))
        {
            lost.AddRange(stretch.IsGap ? Enumerable.Range((int)stretch.First.Entry, (int)stretch.Count) : []);
        }

        return (lost, await salvage.RewriteAsync(
            log, log.Segments[0], at => lost.Contains((int)at.Entry) ? TestLog.Entry(Filling + (int)at.Entry) : null, Never));
    }

    private static async Task AssertReadsAsync(Simulated test, IReadOnlyCollection<int> lost, int entries)
    {
        Assert.All(await BlocksAsync(test), b => Assert.Equal((BlockVerdict.Intact, null), (b.Verdict, b.Problem)));
        var log = test.Start();
        var writer = await log.OpenWriterAsync(TestLog.Name, new Term(9), Never);
        var next = await TestLog.AppendAsync(writer, entries);
        Assert.Equal(
            Enumerable.Range(0, entries + 1).Select(i => lost.Contains(i) ? Filling + i : i),
            await TestLog.ReadAsync(log, LogPosition.Beginning, next.Next));
    }

    [Theory]
    [InlineData(true, 20)] // a block's header
    [InlineData(true, BlockHeader.Bytes + 10)] // its payload
    [InlineData(false, 20)]
    [InlineData(false, BlockHeader.Bytes + 10)]
    public async Task Every_entry_outside_of_the_damaged_block_stays_at_its_position(bool isFinished, int at)
    {
        for (var hurt = 0; hurt < s_blocks.Length - (isFinished ? 0 : 1); hurt++)
        {
            var test = await WrittenAsync(isFinished);
            var offset = (await BlocksAsync(test))[hurt].Offset + at;
            test.Disk.Damage(Simulated.SegmentPath(0), offset, 4);
            test.Disk.Damage(Simulated.SegmentPath(0), offset + 1, 4); // A single byte of a header would be restored.
            var (lost, kept) = await RepairAsync(test);
            Assert.Equal(Enumerable.Range(s_blocks.Take(hurt).Sum(), s_blocks[hurt]), lost);
            Assert.Equal(Simulated.SegmentPath(0) + ".damaged", kept);
            await AssertReadsAsync(test, lost, s_entries + (isFinished ? 1 : 0));
        }
    }

    [Theory]
    [InlineData("file header", 0)]
    [InlineData("footer", 0)]
    [InlineData("block header", 0)]
    [InlineData("several blocks", 5)]
    [InlineData("cut", 8)]
    [InlineData("no file", 12)]
    public async Task Whatever_is_lost_of_a_finished_segment_is_filled(string damage, int expected)
    {
        var test = await WrittenAsync(isFinished: true);
        var (blocks, path) = (await BlocksAsync(test), Simulated.SegmentPath(0));
        switch (damage)
        {
            case "file header":
                test.Disk.Damage(path, 10, 1);
                break;
            case "footer":
                test.Disk.Damage(path, blocks[^1].Offset + 3, 1);
                break;
            case "block header":
                test.Disk.Damage(path, blocks[1].Offset + 9, 1);
                break;
            case "several blocks":
                test.Disk.Damage(path, blocks[1].Offset + 3, 1);
                test.Disk.Damage(path, blocks[1].Offset + 9, 1);
                test.Disk.Damage(path, blocks[3].Offset + 70, 1);
                break;
            case "cut":
                await using (var file = await test.Disk.Mount().OpenAsync(path, DiskOpenMode.ReadWrite, Never))
                {
                    await file.SetLengthAsync(blocks[2].Offset + 80, Never);
                    await file.FlushAsync(Never);
                }

                break;
            default:
                await test.Disk.Mount().DeleteFileAsync(path, Never);
                break;
        }

        Assert.Contains(await BlocksAsync(test), b => b.Verdict == BlockVerdict.Damaged);
        var (lost, kept) = await RepairAsync(test);
        Assert.Equal(expected, lost.Count);
        Assert.Equal(damage == "no file", kept is null);
        await AssertReadsAsync(test, lost, s_entries + 1);
    }

    [Fact]
    public async Task What_a_later_release_wrote_is_no_damage_and_stays()
    {
        var test = await WrittenAsync(isFinished: true);
        var offset = (await BlocksAsync(test))[1].Offset;
        var header = (await test.BytesAsync(0)).AsMemory((int)offset, BlockHeader.Bytes);
        header.Span[4] = BlockHeader.Version + 1;
        byte[] place = [.. BitConverter.GetBytes(offset), .. Encoding.ASCII.GetBytes(TestLog.Name)];
        var crc = Crc32C.Append(Crc32C.Append(Crc32C.Start, place), header.Span[..60]);
        BinaryPrimitives.WriteUInt32LittleEndian(header.Span[60..], Crc32C.Finish(crc));
        await using (var file = await test.Disk.Mount().OpenAsync(Simulated.SegmentPath(0), DiskOpenMode.ReadWrite, Never))
        {
            await file.WriteAtAsync(offset, header, Never);
            await file.FlushAsync(Never);
        }

        var before = await test.BytesAsync(0);
        var e = await Assert.ThrowsAsync<MiniMilvusException>(() => RepairAsync(test));
        Assert.Equal(ErrorKind.Corrupted, e.Kind);
        Assert.Contains("expected version 1, found version 2", e.Message, StringComparison.Ordinal);
        Assert.Equal(before, await test.BytesAsync(0));
    }

    [Fact]
    public async Task A_full_disk_leaves_the_old_file_and_nothing_half_written()
    {
        for (var (fullAt, isDone) = (1, false); !isDone; fullAt++)
        {
            var test = await WrittenAsync(isFinished: true);
            test.Disk.Damage(Simulated.SegmentPath(0), (await BlocksAsync(test))[1].Offset + 70, 4);
            var (damaged, writes) = (await test.BytesAsync(0), 0);
            test.Disk.OnStep = step => step.Kind == DiskStepKind.Write && ++writes >= fullAt ? new DiskFault.NoSpace() : null;
            try
            {
                await RepairAsync(test);
                isDone = true;
                Assert.True(fullAt > 5, "the disk was never full");
            }
            catch (MiniMilvusException e) when (e.Reason == ErrorReason.DiskFull)
            {
                Assert.Equal(damaged, await test.BytesAsync(0));
                var names = await test.Disk.Mount().ListFilesAsync($"logs/{TestLog.Name}", Never);
                Assert.DoesNotContain(names, n => n.EndsWith(".new", StringComparison.Ordinal));
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Speed", "Slow")]
    public async Task A_power_cut_at_any_step_leaves_the_old_file_or_the_new_one_and_the_next_run_ends_it(bool isAfter)
    {
        var (olds, news) = (0, 0);
        for (var cutAt = 1; ; cutAt++)
        {
            var test = await WrittenAsync(isFinished: true);
            test.Disk.Damage(Simulated.SegmentPath(0), (await BlocksAsync(test))[1].Offset + 70, 4);
            var damaged = await test.BytesAsync(0);
            var steps = 0;
            test.Disk.OnStep = _ => ++steps != cutAt ? null : isAfter ? new DiskFault.CutAfter() : new DiskFault.Cut();
            var isDone = false;
            try
            {
                await RepairAsync(test);
                isDone = true;
            }
            catch (Exception e) when (e is PowerCutException or MiniMilvusException { Kind: ErrorKind.Unavailable })
            {
            }

            test.Disk.OnStep = null;
            if (isDone)
            {
                break;
            }

            var found = await test.BytesAsync(0);
            var isOld = damaged.AsSpan().SequenceEqual(found);
            (olds, news) = isOld ? (olds + 1, news) : (olds, news + 1);
            int[] lost = [1, 2, 3];
            if (isOld)
            {
                Assert.Equal(lost, (await RepairAsync(test)).Lost);
            }

            await AssertReadsAsync(test, lost, s_entries + 1);
            await using var kept = await test.Disk.Mount().OpenAsync(Simulated.SegmentPath(0) + ".damaged", DiskOpenMode.Read, Never);
            var bytes = new byte[damaged.Length + 1];
            var read = await kept.ReadAtAsync(0, bytes, Never);
            Assert.Equal(damaged, bytes[..read]);
        }

        Assert.True(olds > 20 && (news > 0 || !isAfter), $"{olds} cuts left the old file, {news} the new one");
    }
}
