using MiniMilvus.Core;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Inspection;

namespace MiniMilvus.Woodpecker.Tests;

/// <summary>A part of a segment's file that the disk cannot read is damage like any other: named, passed over, and repaired.</summary>
public sealed class BadSectorTests
{
    private const int PageBytes = 4096;
    private const int EntryBytes = 1500;
    private const int Block = BlockHeader.Bytes + BlockHeader.EntryPrefixBytes + EntryBytes;
    private const int Entries = 12;
    private static readonly CancellationToken Never = CancellationToken.None;

    private static LogInspector Inspector(Simulated test) => new(test.Disk.Mount(), async ct => await test.Meta.RangeAsync("", ct));

    /// <summary>Segment 0 with all entries; when it is finished, an empty segment 1.</summary>
    private static async Task<Simulated> WrittenAsync(bool isFinished)
    {
        var test = new Simulated();
        await test.KilledAfterAsync(Entries, EntryBytes);
        if (isFinished)
        {
            await test.Start().OpenWriterAsync(TestLog.Name, new Term(2), Never);
            test.Disk.Kill();
        }

        return test;
    }

    /// <summary>Until the file is replaced.</summary>
    private static void Break(Simulated test, string path, long from, long until)
    {
        var isReplaced = false;
        test.Disk.OnStep = step =>
        {
            isReplaced |= step.Kind == DiskStepKind.Rename && step.Path.Contains(path, StringComparison.Ordinal);
            return !isReplaced && step.Kind == DiskStepKind.Read && step.Path == path
                && step.Offset < until && step.Offset + step.Bytes > from
                ? new DiskFault.BadSector()
                : null;
        };
    }

    private static async Task<List<BlockInspection>> BlocksAsync(Simulated test)
    {
        var log = await Inspector(test).InspectAsync(TestLog.Name, Never);
        return await Inspector(test).BlocksAsync(log, log.Segments[0], payloads: true, Never).ToListAsync();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Blocks_in_a_page_that_cannot_be_read_are_named_and_all_others_are_read(bool isFinished)
    {
        var length = (await (await WrittenAsync(isFinished)).BytesAsync(0)).Length;
        for (var page = 0L; page < length; page += PageBytes)
        {
            var test = await WrittenAsync(isFinished);
            Break(test, Simulated.SegmentPath(0), page, page + PageBytes);
            var blocks = await BlocksAsync(test);
            var lost = Enumerable.Range(0, Entries).Where(
                i => SegmentHeader.Bytes + (i * Block) < page + PageBytes && SegmentHeader.Bytes + ((i + 1) * Block) > page).ToList();
            Assert.Equal(Enumerable.Range(0, Entries).Except(lost), blocks.SelectMany(b => b.Entries).Select(TestLog.Number));
            var damaged = blocks.Where(b => b.Verdict != BlockVerdict.Intact).ToList();
            Assert.NotEmpty(damaged);
            Assert.All(damaged, b => Assert.Equal(BlockVerdict.Damaged, b.Verdict));
            Assert.All(damaged, b => Assert.Contains("the disk cannot read", b.Problem, StringComparison.Ordinal));
        }
    }

    [Fact]
    public async Task A_disk_that_cannot_open_a_file_has_damaged_its_segment_or_its_fence()
    {
        var test = await WrittenAsync(isFinished: true);
        test.Disk.OnStep = step => step.Kind == DiskStepKind.Open ? new DiskFault.BadSector() : null;
        var log = await Inspector(test).InspectAsync(TestLog.Name, Never);
        Assert.Equal([$"log '{TestLog.Name}', file logs/{TestLog.Name}/EPOCH: the disk cannot read it"], log.Problems);
        Assert.Contains(await BlocksAsync(test), b => b is { Verdict: BlockVerdict.Damaged, Offset: 0 });
    }

    [Fact]
    public async Task A_segment_is_written_anew_without_what_cannot_be_read()
    {
        var test = await WrittenAsync(isFinished: true);
        var whole = await test.BytesAsync(0);
        Break(test, Simulated.SegmentPath(0), PageBytes, 2 * PageBytes);
        var (inspector, lost) = (Inspector(test), new List<int>());
        var log = await inspector.InspectAsync(TestLog.Name, Never);
        var salvage = new SegmentSalvage(inspector, test.Disk.Mount());
        await foreach (var stretch in SegmentSalvage.StretchesAsync(inspector, log, log.Segments[0], Never))
        {
            lost.AddRange(stretch.IsGap ? Enumerable.Range((int)stretch.First.Entry, (int)stretch.Count) : []);
        }

        Assert.Equal([2, 3, 4, 5], lost);
        var kept = await salvage.RewriteAsync(
            log, log.Segments[0], at => lost.Contains((int)at.Entry) ? TestLog.Entry(99) : null, Never);
        Assert.All(await BlocksAsync(test), b => Assert.Equal(BlockVerdict.Intact, b.Verdict));
        await using var copy = await test.Disk.Mount().OpenAsync(kept!, DiskOpenMode.Read, Never);
        var bytes = new byte[whole.Length];
        Assert.Equal(bytes.Length, await copy.ReadAtAsync(0, bytes, Never));
        Assert.Equal(whole[..PageBytes], bytes[..PageBytes]);
        Assert.Equal(whole[(2 * PageBytes)..], bytes[(2 * PageBytes)..]);
    }
}
