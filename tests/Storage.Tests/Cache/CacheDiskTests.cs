using MiniMilvus.Storage.Cache;
using MiniMilvus.Storage.Disk;

namespace MiniMilvus.Storage.Tests.Cache;

public sealed class CacheDiskTests
{
    private const int Block = CacheWorld.Block;
    private static readonly string[] s_reads = ["get", "view", "range"];

    [Fact]
    public void Least_recently_used_file_is_evicted_but_not_for_an_object_that_cannot_fit()
    {
        using var world = new CacheWorld(diskBytes: 2 * Block);
        "abc".ToList().ForEach(key => world.Put($"{key}"));
        world.Put("L", 3 * Block);
        Assert.Equal("11011001", string.Concat("abacLacb".Select(key => world.Read($"{key}"))));
        Assert.Equal((2, 2L), (world.Files.Length, world.Cache.Statistics.Evictions));
    }

    [Fact]
    public void Invalidated_file_counts_against_the_limit_until_its_last_view_is_disposed()
    {
        using var world = new CacheWorld(diskBytes: 3 * Block);
        world.Put("a", 2 * Block);
        var (first, second) = (world.Map("a")!, world.Map("a")!);
        world.Cache.Invalidate("a");
        first.Dispose();
        first.Dispose();
        Assert.Null(world.Map("a"));
        world.Read("a", "view");
        second.Dispose();
        Assert.NotNull(world.Map("a"));
        Assert.Single(world.Files);
    }

    [Fact]
    public void Restart_keeps_complete_files_and_deletes_only_its_own_garbage()
    {
        using var world = new CacheWorld();
        world.Put("a/ü %41");
        world.Read("a/ü %41");
        world.Open("files/mmcache1-notes.txt");
        world.Put("b", BucketReader.ChunkBytes + 1);
        world.Hold(request => request == $"range b {BucketReader.ChunkBytes}");
        _ = world.ReadAsync("b", "view");
        Assert.Equal(3, world.Files.Length);
        world.Disk.OnStep = step => step.Kind == DiskStepKind.Open ? throw new InvalidOperationException("opened at startup") : null;
        world.Restart();
        world.Disk.OnStep = null;
        Assert.Equal(2, world.Files.Length);
        Assert.All(s_reads, how => Assert.Equal(0, world.Read("a/ü %41", how)));
        world.Restart("another deployment");
        Assert.Equal(["files/mmcache1-notes.txt"], world.Files);
    }

    [Fact]
    public void Delayed_listing_does_not_revive_an_invalidated_file()
    {
        using var world = new CacheWorld();
        world.Put("a");
        world.Read("a");
        world.Disk.OnStep = _ => new DiskFault.FailBefore();
        world.Restart();
        world.Cache.Invalidate("a");
        world.Disk.OnStep = null;
        world.Steps.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal((1, 0), (world.Read("a"), world.Read("a")));
    }

    [Theory]
    [InlineData("get", "flip")]
    [InlineData("view", "flip")]
    [InlineData("view", "truncate")]
    [InlineData("range", "truncate")]
    [InlineData("view", "delete")]
    [InlineData("range", "delete")]
    public void Damaged_file_is_fetched_again(string how, string damage)
    {
        using var world = new CacheWorld();
        world.Put("a");
        world.Read("a", "view");
        var path = world.Files[0];
        world.Disk.Damage(path, 2000, damage == "flip" ? (byte)1 : (byte)0);
        world.Steps.Run(damage == "delete"
            ? world.Disk.Mount().DeleteFileAsync(path, default).AsTask()
            : world.Open(path).SetLengthAsync(damage == "truncate" ? 50 : Block, default).AsTask());
        Assert.Equal(1, world.Read("a", how));
        Assert.Equal(1, world.Cache.Statistics.DamagedFiles);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Full_or_read_only_disk_still_serves_hits_and_is_retried(bool isFull)
    {
        using var world = new CacheWorld();
        world.Put("a");
        world.Put("b");
        world.Read("a");
        world.Disk.OnStep = step => isFull
            ? step.Kind == DiskStepKind.Write ? new DiskFault.NoSpace() : null
            : step.Kind is DiskStepKind.Open or DiskStepKind.Read ? null : new DiskFault.FailBefore();
        Assert.Null(world.Map("b"));
        Assert.Equal((0L, true), (world.Cache.DiskBytesMax, world.Cache.Statistics.IsDiskFailing));
        Assert.Equal((0, 1), (world.Read("a", "view"), world.Read("b", "view")));
        world.Disk.OnStep = null;
        world.Steps.Advance(TimeSpan.FromSeconds(30));
        Assert.NotNull(world.Map("b"));
    }

    [Fact]
    public void Cache_shrinks_when_other_files_fill_the_disk()
    {
        using var world = new CacheWorld(volumeBytes: 8 * Block);
        foreach (var key in "abcdef")
        {
            world.Put($"{key}");
            world.Read($"{key}");
        }

        Assert.Equal(4, world.Files.Length);
        world.Steps.Run(world.Open("log").SetLengthAsync(3 * Block, default).AsTask());
        world.Steps.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal((1, (long)Block), (world.Files.Length, world.Cache.DiskBytesMax));
    }

    [Fact]
    public void Key_too_long_for_a_file_name_bypasses_the_disk()
    {
        using var world = new CacheWorld();
        world.Put(new string('k', 300));
        Assert.Equal(1, world.Read(new string('k', 300), "view"));
        Assert.Empty(world.Files);
    }

    [Fact]
    public void Real_folder_opens_the_golden_file_and_is_recreated_private_after_deletion()
    {
        const string Key = "segments/1/2/3/100-4.col";
        var folder = new TemporaryFolder();
        var files = Directory.CreateDirectory(Path.Combine(folder.Path, "files")).FullName;
        var golden = Directory.GetFiles(Path.Combine(AppContext.BaseDirectory, "Golden", "cache")).Single();
        File.Copy(golden, Path.Combine(files, Path.GetFileName(golden)));
        using var world = new CacheWorld();
        world.Restart(disk: new RealDisk(folder.Path, isRemote: false));
        using var view = world.Map(Key)!;
        folder.Delete();
        world.Put("b");
        Assert.Equal((1, 0), (world.Read("b", "view"), world.Read("b", "view")));
        Assert.Equal("123456789"u8, view.Bytes.Span);
        Assert.True(view.IsMapped);
        Assert.True(OperatingSystem.IsWindows() || (int)File.GetUnixFileMode(files) == 0b111_000_000);
        folder.Delete();
    }

    [Fact]
    [Trait("Speed", "Slow")]
    public void Random_faults_never_exceed_the_limit_or_change_an_answer_and_runs_are_deterministic()
    {
        for (var seed = 0; seed < 10; seed++)
        {
            Assert.Equal(RunRandomly(seed), RunRandomly(seed));
        }
    }

    private static List<DiskStep> RunRandomly(int seed)
    {
        using var world = new CacheWorld(diskBytes: 8 * Block);
        var (random, trace, reads, mount) = (new Random(seed), new List<DiskStep>(), new List<Task>(), world.Disk.Mount());
        Enumerable.Range(0, 10).ToList().ForEach(key => world.Put($"{key}", random.Next(1, 4) * Block));
        world.BeforeReply = _ => Task.Delay(Delay(), world.Steps.Time, CancellationToken.None);
        world.Disk.OnStep = step =>
        {
            trace.Add(step);
            Assert.InRange(mount.Space().TotalBytes - mount.Space().FreeBytes, 0, 8 * Block);
            return random.Next(100) switch
            {
                0 => new DiskFault.FailBefore(),
                1 => new DiskFault.FailAfter(),
                < 30 => new DiskFault.Slow(Delay()),
                _ => null,
            };
        };
        for (var i = 0; i < 300; i++)
        {
            reads.Add(ReadAsync());
            world.Cache.Invalidate($"{random.Next(50)}");
            world.Steps.Advance(TimeSpan.FromSeconds(1));
        }

        world.Disk.OnStep = null;
        Enumerable.Range(0, 60).ToList().ForEach(_ => world.Steps.Advance(TimeSpan.FromSeconds(1)));
        Assert.All(reads, read => Assert.True(read.IsCompletedSuccessfully || read.IsCanceled, $"{read.Exception}"));
        world.Cache.Invalidate("");
        world.Steps.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal((0, 0L), (world.Files.Length, world.Cache.Statistics.DiskBytes));
        return trace;

        TimeSpan Delay() => TimeSpan.FromMilliseconds(random.Next(1, 3000));

        async Task ReadAsync()
        {
            using var timeout = new CancellationTokenSource(10 * Delay(), world.Steps.Time);
            await world.ReadAsync($"{random.Next(10)}", s_reads[random.Next(3)], timeout.Token);
        }
    }
}
