using MiniMilvus.Storage.Objects;
using MiniMilvus.Woodpecker.Blocks;
using MiniMilvus.Woodpecker.Inspection;
using MiniMilvus.Woodpecker.Objects;

namespace MiniMilvus.Woodpecker.Tests.Compaction;

/// <summary>Damage to what can be derived is reported, but hides no entry from a backup or a repair (D9).</summary>
public sealed class DerivedDamageTests : IAsyncDisposable
{
    private const int Entries = CompactionWorld.SegmentEntries;
    private readonly CompactionWorld _world = new();

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    [Theory]
    [InlineData(0)]
    [InlineData(70)]
    [InlineData(null)]
    public async Task Damaged_or_lost_index_hides_no_entry(int? offset)
    {
        var copy = await SealAsync(isSwept: true);
        await DamageAsync(copy + "index", offset);
        await AssertScanAsync(StretchKind.Malformed, Enumerable.Range(0, Entries));
    }

    [Fact]
    public async Task Scan_without_an_index_continues_after_a_damaged_block()
    {
        var copy = await SealAsync(isSwept: true);
        await DamageAsync(copy + "index", offset: null);
        await DamageAsync(copy + "00000000", offset: 100);
        await AssertScanAsync(StretchKind.Lost, Enumerable.Range(Entries / 2, Entries / 2));
    }

    [Fact]
    public async Task Lost_part_hides_no_entry_of_the_next()
    {
        await DamageAsync(await SealAsync(isSwept: true) + "00000000", offset: null);
        await AssertScanAsync(StretchKind.Lost, Enumerable.Range(Entries / 2, Entries / 2));
    }

    [Theory]
    [InlineData("00000000", 100)]
    [InlineData("00000001", null)]
    public async Task Original_blocks_supply_what_a_sealed_copy_has_lost(string part, int? offset)
    {
        await DamageAsync(await SealAsync(isSwept: false) + part, offset);
        await AssertScanAsync(StretchKind.Malformed, Enumerable.Range(0, Entries));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Any_damaged_byte_of_a_block_header_hides_no_entry(bool isSealed)
    {
        var key = isSealed ? await SealAsync(isSwept: true) + "00000001" : LogObjectKeys.Block(TestLog.Name, 0, 3);
        if (!isSealed)
        {
            await CompactionWorld.AppendAsync(await _world.CreateAsync(_world.StartReader()), 0, Entries + 1);
        }

        for (var offset = 0; offset < BlockHeader.Bytes; offset++)
        {
            await DamageAsync(key, offset);
            await AssertScanAsync(StretchKind.Malformed, Enumerable.Range(0, Entries));
            await DamageAsync(key, offset); // The second inversion restores the byte.
        }
    }

    [Fact]
    public async Task Damaged_footer_of_an_open_segment_is_not_taken_for_lost_entries()
    {
        await CompactionWorld.AppendAsync(await _world.CreateAsync(_world.StartReader()), 0, 3);
        var footer = LogObjectKeys.Block(TestLog.Name, 0, 3);
        await _world.Objects.PutAsync(footer, new(new byte[BlockHeader.Bytes]), PutCondition.Absent, default);
        await AssertScanAsync(StretchKind.Malformed, Enumerable.Range(0, 3));
    }

    /// <summary>Returns the prefix of the keys of segment 0's sealed copy.</summary>
    private async Task<string> SealAsync(bool isSwept)
    {
        var options = CompactionWorld.Options with { CompactionGrace = isSwept ? TimeSpan.Zero : TimeSpan.FromHours(1) };
        await CompactionWorld.AppendAsync(await _world.CreateAsync(_world.Start(options: options)), 0, Entries + 1);
        await (isSwept ? _world.SweptAsync(0) : _world.SealedAsync(0));
        return LogObjectKeys.Sealed(TestLog.Name, 0, (await _world.RecordAsync(0))!.SealedAs!);
    }

    /// <param name="offset">Of the byte to invert; null deletes the object.</param>
    private async Task DamageAsync(string key, int? offset)
    {
        var bytes = (await _world.Objects.GetAsync(key, default)).ToArray();
        await _world.Objects.DeleteAsync(key, default);
        if (offset is { } at)
        {
            bytes[at] ^= 0xff;
            await _world.Objects.PutAsync(key, new(bytes), PutCondition.Absent, default);
        }
    }

    private async Task AssertScanAsync(StretchKind firstDamage, IEnumerable<int> entries)
    {
        var logs = new LogInspector(_world.Objects, async ct => await _world.Meta.RangeAsync("", ct), new(), TimeProvider.System);
        var log = await logs.InspectAsync(TestLog.Name, default);
        var stretches = await RetainedLog.ReadAsync(logs, log, log.Segments[0], payloads: true, default).ToListAsync();
        Assert.Equal(entries, stretches.SelectMany(stretch => stretch.Entries).Select(TestLog.Number));
        Assert.Equal(firstDamage, stretches.First(stretch => stretch.Kind != StretchKind.Readable).Kind);
    }
}
