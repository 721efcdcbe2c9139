namespace MiniMilvus.VectorData.Tests;

[Collection(nameof(Database))]
public sealed class RecordTests(Database db)
{
    [Fact]
    public async Task Record_is_inserted_replaced_and_deleted()
    {
        var notes = await db.CreateAsync<long, Note>([Note.At(1, "old", 2020), Note.At(2)]);
        var first = (await notes.GetAsync(1))!;
        Assert.Equal((1, "old", 2020, 0), (first.Id, first.Text, first.Year, first.Vector.Length));

        await notes.UpsertAsync(Note.At(1, text: null, year: null));
        var second = (await notes.GetAsync(1, new() { IncludeVectors = true }))!;
        Assert.Equal((null, null), (second.Text, second.Year));
        Assert.Equal([1, 0], second.Vector.ToArray());

        await notes.DeleteAsync(1);
        await notes.DeleteAsync(99);
        await notes.DeleteAsync([]);
        Assert.Null(await notes.GetAsync(1, new() { IncludeVectors = true }));
        Assert.Equal([2], await notes.GetAsync(n => true, 10).IdsAsync());
    }

    [Fact]
    public async Task Records_come_in_the_order_of_their_keys_and_missing_ones_are_omitted()
    {
        var notes = await db.CreateAsync<long, Note>([Note.At(1), Note.At(2), Note.At(3)]);
        Assert.Equal([3, 1, 2], await notes.GetAsync([3, 7, 1, 3, 2]).IdsAsync());
        Assert.Empty(await notes.GetAsync([]).IdsAsync());
    }

    [Fact]
    public async Task Last_record_with_a_duplicate_key_is_stored()
    {
        var notes = await db.CreateAsync<long, Note>([Note.At(1, "first"), Note.At(2, "other"), Note.At(1, "last")]);
        Assert.Equal(["last", "other"], await notes.GetAsync([1, 2]).Select(n => n.Text).ToListAsync());
    }

    [Fact]
    public async Task Invalid_record_rejects_the_whole_batch()
    {
        var notes = await db.CreateAsync<long, Note>([]);
        var error = await Assert.ThrowsAsync<ArgumentException>(() => notes.UpsertAsync([Note.At(1), new Note { Id = 2 }]));

        Assert.Equal("Vector property 'Vector': expected 2 dimensions, found 0.", error.Message);
        await Assert.ThrowsAsync<ArgumentException>(() => notes.UpsertAsync([Note.At(1), null!]));
        await Assert.ThrowsAsync<ArgumentNullException>("records", () => notes.UpsertAsync(records: null!));
        await Assert.ThrowsAsync<ArgumentNullException>("keys", () => notes.DeleteAsync(keys: null!));
        Assert.Null(await notes.GetAsync(1));
    }

    [Fact]
    public async Task Batch_above_the_request_limit_of_the_server_is_split()
    {
        var rows = await db.CreateDynamicAsync(
            new VectorStoreKeyProperty("id", typeof(int)),
            new VectorStoreDataProperty("text", typeof(string)),
            new VectorStoreVectorProperty("v", typeof(float[]), 2));
        var text = new string('x', 60_000);
        var count = (int)(Database.RequestBytesMax / text.Length) + 10;

        await rows.UpsertAsync(
            Enumerable.Range(0, count).Select(id => new Dictionary<string, object?> { ["id"] = id, ["text"] = text, ["v"] = Note.Origin }));

        Assert.Equal(count, await db.Client.GetCollection(rows.Name).CountAsync());
        Assert.Equal(text, (await rows.GetAsync(count - 1))!["text"]);
        await rows.EnsureCollectionDeletedAsync();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Reads_and_deletes_go_beyond_the_result_window_of_the_server()
    {
        List<Note> all = [.. Enumerable.Range(0, 17_000).Select(id => Note.At(id, year: id * 7919 % 1000))];
        long[] ids = [.. all.Select(n => n.Id)];
        var notes = await db.CreateAsync<long, Note>(all);

        Assert.Equal(ids, await notes.GetAsync(n => n.Year >= 0, int.MaxValue).IdsAsync());
        Assert.Equal(ids[16_500..16_510], await notes.GetAsync(n => true, 10, new() { Skip = 16_500 }).IdsAsync());
        var recent = all.Where(n => n.Year >= 10).Select(n => n.Id).ToList();
        foreach (var (skip, top) in new[] { (1, 1_001), (16_374, 10), (16_375, 10), (16_400, int.MaxValue), (int.MaxValue, 1) })
        {
            Assert.Equal(recent.Skip(skip).Take(top), await notes.GetAsync(n => n.Year >= 10, top, new() { Skip = skip }).IdsAsync());
        }

        Assert.Equal(ids, await notes.GetAsync(ids).IdsAsync());
        Assert.Equal(
            all.OrderByDescending(n => n.Year).Skip(16_400).Take(20).Select(n => n.Id),
            await notes.GetAsync(n => true, 20, new() { Skip = 16_400, OrderBy = o => o.Descending(n => n.Year) }).IdsAsync());

        await notes.DeleteAsync(ids[1..]);
        Assert.Equal([0], await notes.GetAsync(n => true, 10).IdsAsync());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Speed", "Slow")]
    public async Task OrderBy_continues_beyond_the_result_window_after_nulls_booleans_and_floats(bool ascending)
    {
        // The first page ends among the nulls of one field, and among the values of the others.
        List<Ranked> all = [.. Enumerable.Range(0, 17_000).Select(id => new Ranked
        {
            Id = id,
            Rare = id % 100 == 0 ? id : null,
            Flag = id % 3 == 0 ? null : id % 3 == 1,
            Score = id % 11 == 0 ? null : id % 50 / 10f,
        })];
        var rows = await db.CreateAsync<long, Ranked>(all);

        var expected = ascending
            ? all.OrderBy(r => r.Rare).ThenBy(r => r.Flag).ThenByDescending(r => r.Score)
            : all.OrderByDescending(r => r.Rare).ThenByDescending(r => r.Flag).ThenBy(r => r.Score);
        var found = rows.GetAsync(r => r.Id != 5, int.MaxValue, new()
        {
            Skip = 16_000,
            OrderBy = o => ascending
                ? o.Ascending(r => r.Rare).Ascending(r => r.Flag).Descending(r => r.Score)
                : o.Descending(r => r.Rare).Descending(r => r.Flag).Ascending(r => r.Score),
        });
        Assert.Equal(expected.Where(r => r.Id != 5).Skip(16_000).Select(r => r.Id), await found.Select(r => r.Id).ToListAsync());
    }

    [Fact]
    public async Task OrderBy_sorts_by_several_properties_with_nulls_lowest()
    {
        var notes = await db.CreateAsync<long, Note>(
            [Note.At(1, "b", 1), Note.At(2, null, 1), Note.At(3, "B", 1), Note.At(4, "a", null), Note.At(5, "a", 2), Note.At(6, "z", 9)]);

        var sorted = notes.GetAsync(n => n.Year != 9, 9, new() { OrderBy = o => o.Descending(n => n.Year).Ascending(n => n.Text) });
        Assert.Equal([5, 2, 3, 1, 4], await sorted.IdsAsync());
        Assert.Equal([5, 4], await notes.GetAsync(n => true, 2, new() { Skip = 1, OrderBy = o => o.Descending(n => n.Id) }).IdsAsync());
        Assert.Empty(await notes.GetAsync(n => n.Year == 7, 2, new() { OrderBy = o => o.Ascending(n => n.Id) }).IdsAsync());
    }

    [Fact]
    public async Task Every_key_type_round_trips()
    {
        await CheckAsync(long.MinValue, long.MaxValue);
        await CheckAsync(int.MinValue, int.MaxValue);
        await CheckAsync("\"] or Id != \"", "ünï\\code\n😀");
        await CheckAsync(Guid.AllBitsSet, new Guid("603840bf-0000-4521-8b8e-000000000001"));

        async Task CheckAsync<TKey>(TKey kept, TKey deleted)
            where TKey : notnull
        {
            var records = await db.CreateAsync<TKey, Keyed<TKey>>([new() { Id = kept }, new() { Id = deleted }]);
            Assert.Equal(deleted, (await records.GetAsync(deleted))!.Id);
            await records.DeleteAsync(deleted);
            Assert.Equal(kept, (await records.SearchAsync(new float[] { 1, 0 }, 5).SingleAsync()).Record.Id);
            Assert.Equal(kept, (await records.GetAsync(r => new List<TKey> { kept }.Contains(r.Id), 5).SingleAsync()).Id);
        }
    }

    [Fact]
    public async Task Empty_guid_key_is_generated_unless_that_is_turned_off()
    {
        Keyed<Guid>[] records = [new(), new()];
        var generated = await db.CreateAsync<Guid, Keyed<Guid>>(records);
        Assert.Equal(2, await generated.GetAsync(records.Select(r => r.Id)).CountAsync(r => r.Id != Guid.Empty));

        var key = new VectorStoreKeyProperty("Id") { IsAutoGenerated = false };
        var given = await db.CreateAsync<Guid, Keyed<Guid>>([new()], new() { Definition = new() { Properties = [key] } });
        Assert.NotNull(await given.GetAsync(Guid.Empty));
    }

    private sealed class Keyed<TKey>
    {
        [VectorStoreKey]
        public TKey Id { get; set; } = default!;

        [VectorStoreVector(2)]
        public float[] Vector { get; set; } = [1, 0];
    }

    public sealed class Ranked
    {
        [VectorStoreKey]
        public long Id { get; set; }

        [VectorStoreData]
        public int? Rare { get; set; }

        [VectorStoreData]
        public bool? Flag { get; set; }

        [VectorStoreData]
        public float? Score { get; set; }
    }
}
