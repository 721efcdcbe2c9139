using System.Buffers;
using MiniMilvus.Core.Errors;
using MiniMilvus.Segments;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Objects;

namespace MiniMilvus.Storage.Tests.Objects;

public sealed class LocalObjectStoreTests
{
    private static CancellationToken None => CancellationToken.None;

    private static ReadOnlySequence<byte> Content(byte value) => new(Enumerable.Repeat(value, 3000).ToArray());

    [Fact]
    public void Large_content_is_written_in_batches() => Pump.Run(async () =>
    {
        var (disk, writes) = (new SimulatedDisk(TimeProvider.System, 1), 0);
        var store = await LocalObjectStore.OpenAsync(disk.Mount(), "o", None);
        var bytes = new byte[2_500_000];
        new Random(1).NextBytes(bytes);
        disk.OnStep = step =>
        {
            writes += step.Kind == DiskStepKind.Write ? 1 : 0;
            return null;
        };

        await store.PutAsync("k", JoinedMemory.Of([.. bytes.Chunk(80_000)]), PutCondition.Always, None);

        Assert.Equal(3, writes);
        Assert.True((await store.GetAsync("k", None)).Span.SequenceEqual(bytes));
    });

    [Theory]
    [InlineData("cut")]
    [InlineData("cut-after")]
    [InlineData("torn-cut")]
    [InlineData("fail-before")]
    [InlineData("fail-after")]
    public void Stopped_at_any_step_a_put_leaves_the_old_object_or_the_new_one_whole(string fault)
    {
        for (var at = 1; at <= 40; at++)
        {
            Pump.Run(() => RunAsync(at));
        }

        async Task RunAsync(int at)
        {
            var disk = new SimulatedDisk(TimeProvider.System, at);
            disk.OnStep = step => step.Number == at
                ? fault switch
                {
                    "cut" => new DiskFault.Cut(),
                    "cut-after" => new DiskFault.CutAfter(),
                    "torn-cut" => new DiskFault.Torn(1000, true),
                    "fail-before" => new DiskFault.FailBefore(),
                    _ => new DiskFault.FailAfter(),
                }
                : null;
            var acked = 0;
            try
            {
                var store = await LocalObjectStore.OpenAsync(disk.Mount(), "o", None);
                for (byte i = 1; i <= 4; i++)
                {
                    await store.PutAsync("a/b", Content(i), PutCondition.Always, None);
                    acked = i;
                }
            }
            catch (MiniMilvusException e) when (e.Kind == ErrorKind.Unavailable)
            {
                // The put that was struck may or may not have happened.
            }

            disk.OnStep = null;
            disk.PowerCut(at);
            var mount = disk.Mount();
            var again = await LocalObjectStore.OpenAsync(mount, "o", None);
            Assert.Empty(await mount.ListFilesAsync("o/.staging", None));
            if (acked == 0 && await again.HeadAsync("a/b", None) is null)
            {
                return;
            }

            var found = (await again.GetAsync("a/b", None)).ToArray();
            Assert.Equal(3000, found.Length);
            Assert.InRange(found[0], acked, acked + 1);
            Assert.Equal(-1, found.AsSpan().IndexOfAnyExcept(found[0]));
        }
    }

    [Fact]
    public async Task Damage_anywhere_in_an_object_is_found_and_a_new_put_repairs_it()
    {
        for (var at = 0; at < 3032; at += 97)
        {
            var disk = new SimulatedDisk(TimeProvider.System, 1);
            var store = await LocalObjectStore.OpenAsync(disk.Mount(), "", None);
            await store.PutAsync("a", Content(1), PutCondition.Always, None);
            disk.Damage("a", at, 0x80);
            var e = await Expect.KindAsync(ErrorKind.Corrupted, async () => await store.GetAsync("a", None));
            Assert.Contains("'a'", e.Message, StringComparison.Ordinal);
            e = await Expect.KindAsync(ErrorKind.Corrupted, async () => await store.ViewAsync("a", None));
            Assert.Contains("'a'", e.Message, StringComparison.Ordinal);
            await store.PutAsync("a", Content(2), PutCondition.Always, None);
            Assert.Equal(2, (await store.GetAsync("a", None)).Span[0]);
        }
    }

    [Fact]
    public async Task What_the_disk_cannot_read_is_damage_and_a_new_put_repairs_it()
    {
        var disk = new SimulatedDisk(TimeProvider.System, 1);
        var store = await LocalObjectStore.OpenAsync(disk.Mount(), "", None);
        await store.PutAsync("a", Content(1), PutCondition.Always, None);
        disk.OnStep = static step => step is { Kind: DiskStepKind.Read, Path: "a" } ? new DiskFault.BadSector() : null;
        await Expect.KindAsync(ErrorKind.Corrupted, async () => await store.GetAsync("a", None));
        await Expect.KindAsync(ErrorKind.Corrupted, async () => await store.ViewAsync("a", None));
        await Expect.KindAsync(ErrorKind.Corrupted, async () => await store.GetRangeAsync("a", 0, 10, None));
        await Expect.KindAsync(ErrorKind.Corrupted, async () => await store.HeadAsync("a", None));
        Assert.Equal(["a"], await store.ListAsync("", None).Select(o => o.Key).ToListAsync());
        await store.PutAsync("a", Content(2), PutCondition.Always, None);
        disk.OnStep = null;
        Assert.Equal(2, (await store.GetAsync("a", None)).Span[0]);
    }

    [Theory, InlineData(3005), InlineData(100)]
    public async Task A_damaged_object_is_listed_and_can_be_deleted(long at)
    {
        var disk = new SimulatedDisk(TimeProvider.System, 1);
        var store = await LocalObjectStore.OpenAsync(disk.Mount(), "", None);
        foreach (var key in new[] { "f/a", "f/b", "f/c" })
        {
            await store.PutAsync(key, Content(1), PutCondition.Always, None);
        }

        disk.Damage("f/b", at, 0x80);
        Assert.Equal(["f/a", "f/b", "f/c"], await KeysAsync());
        await Expect.KindAsync(ErrorKind.Corrupted, async () => await store.GetAsync("f/b", None));
        await store.DeleteAsync("f/b", None);
        Assert.Equal(["f/a", "f/c"], await KeysAsync());

        async Task<List<string>> KeysAsync()
        {
            var keys = new List<string>();
            await foreach (var info in store.ListAsync("f/", None))
            {
                keys.Add(info.Key);
            }

            return keys;
        }
    }

    [Fact]
    public async Task Folders_go_with_their_last_object()
    {
        var mount = new SimulatedDisk(TimeProvider.System, 1).Mount();
        var store = await LocalObjectStore.OpenAsync(mount, "o", None);
        foreach (var key in new[] { "a/b/c/1", "a/b/c/2", "a/d/1" })
        {
            await store.PutAsync(key, Content(1), PutCondition.Always, None);
        }

        await store.DeleteAsync("a/b/c/1", None);
        Assert.Equal(["c"], await mount.ListFoldersAsync("o/a/b", None));
        await store.DeleteAsync("a/b/c/2", None);
        Assert.Equal(["d"], await mount.ListFoldersAsync("o/a", None));
        await store.DeleteAsync("a/d/1", None);
        Assert.Equal([".staging"], await mount.ListFoldersAsync("o", None));
        await store.PutAsync("a/b/c/1", Content(2), PutCondition.Always, None);
        Assert.Equal(2, (await store.GetAsync("a/b/c/1", None)).Span[0]);
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Objects_written_while_their_folder_is_emptied_are_there()
    {
        var folder = new TemporaryFolder();
        var disk = new RealDisk(folder.Path);
        var store = await LocalObjectStore.OpenAsync(disk, "o", None);
        await Task.WhenAll(Enumerable.Range(0, 4).Select(writer => Task.Run(async () =>
        {
            for (var i = 0; i < 200; i++)
            {
                var key = $"a/b/{writer}";
                await store.PutAsync(key, Content((byte)i), PutCondition.Always, None);
                Assert.Equal((byte)i, (await store.GetAsync(key, None)).Span[0]);
                await store.DeleteAsync(key, None);
            }
        })));
        Assert.Equal([".staging"], await disk.ListFoldersAsync("o", None));
        folder.Delete();
    }

    /// <summary>The second may be unable to see that the first one runs: in another container, or on another machine.</summary>
    [Theory, InlineData(true), InlineData(false)]
    public async Task Two_processes_on_one_folder_each_put_their_own_bytes(bool isSeen)
    {
        var disk = new SimulatedDisk(TimeProvider.System, 1);
        var (first, second) = (new TaskCompletionSource(), new TaskCompletionSource());
        var one = await LocalObjectStore.OpenAsync(disk.Mount(), "", "one", _ => isSeen, None);
        disk.OnStep = step => step.Kind == DiskStepKind.Rename ? new DiskFault.Held(first.Task) : null;
        var putOne = one.PutAsync("f/one", Content(1), PutCondition.Always, None).AsTask();
        var two = await LocalObjectStore.OpenAsync(disk.Mount(), "", "two", _ => isSeen, None);
        disk.OnStep = step => step.Kind == DiskStepKind.Rename ? new DiskFault.Held(second.Task) : null;
        var putTwo = two.PutAsync("f/two", Content(2), PutCondition.Always, None).AsTask();
        var written = 0;
        disk.OnStep = step =>
        {
            written += step.Kind == DiskStepKind.Write ? 1 : 0;
            return null;
        };
        first.SetResult();
        await putOne;
        second.SetResult();
        await putTwo;
        Assert.Equal(isSeen ? 0 : 1, written); // what was swept away is written again, and nothing else is
        Assert.Equal((1, 2), ((await two.GetAsync("f/one", None)).Span[0], (await one.GetAsync("f/two", None)).Span[0]));
        Assert.Empty(await disk.Mount().ListFilesAsync(".staging", None));
    }

    [Fact]
    public async Task What_a_process_left_that_has_ended_goes_and_what_another_one_writes_stays()
    {
        var mount = new SimulatedDisk(TimeProvider.System, 1).Mount();
        foreach (var writer in new[] { "ended/1/a", "running/2/b", "" })
        {
            var staging = new StagingFolder(mount, "o", writer);
            await staging.OpenAsync(static _ => true, None);
            await using var file = await mount.OpenAsync(staging.NextPath(), DiskOpenMode.CreateNew, None);
        }

        await LocalObjectStore.OpenAsync(mount, "o", "new/3/c", static other => other == "running/2/b", None);
        var left = Path.GetFileName(new StagingFolder(mount, "o", "running/2/b").NextPath());
        Assert.Equal([left], await mount.ListFilesAsync("o/.staging", None));
    }

    [Fact]
    public async Task An_error_of_the_disk_is_never_read_as_absent()
    {
        var disk = new SimulatedDisk(TimeProvider.System, 1);
        var store = await LocalObjectStore.OpenAsync(disk.Mount(), "", None);
        await store.PutAsync("a", Content(1), PutCondition.Always, None);
        disk.OnStep = static _ => new DiskFault.FailBefore();
        await Expect.KindAsync(ErrorKind.Unavailable, async () => await store.HeadAsync("a", None));
        await Expect.KindAsync(ErrorKind.Unavailable, async () => await store.GetAsync("a", None));
        await Expect.KindAsync(ErrorKind.Unavailable, async () => await store.PutAsync("a", Content(2), PutCondition.Absent, None));
    }

    [Fact]
    public async Task A_full_disk_is_unavailable_with_its_reason_and_leaves_no_litter()
    {
        var disk = new SimulatedDisk(TimeProvider.System, 1, capacityBytes: 5000);
        var mount = disk.Mount();
        var store = await LocalObjectStore.OpenAsync(mount, "", None);
        await store.PutAsync("a", Content(1), PutCondition.Always, None);
        var e = await Expect.KindAsync(ErrorKind.Unavailable, async () => await store.PutAsync("b", Content(2), PutCondition.Always, None));
        Assert.Equal(ErrorReason.DiskFull, e.Reason);
        Assert.Empty(await mount.ListFilesAsync(".staging", None));
        Assert.Equal(3032, disk.Mount().Space().TotalBytes - disk.Mount().Space().FreeBytes);
    }
}
