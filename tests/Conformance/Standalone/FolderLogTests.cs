using MiniMilvus.Core;
using MiniMilvus.Core.Errors;
using MiniMilvus.Storage;
using MiniMilvus.Storage.Disk;
using MiniMilvus.Storage.Meta;
using MiniMilvus.Woodpecker;
using MiniMilvus.Woodpecker.Standalone;

namespace MiniMilvus.Conformance.Standalone;

public sealed class FolderLogTests : DurableLogConformance, IDisposable
{
    private readonly TemporaryFolder _folder = new();

    protected override string Location => _folder.Path;

    public void Dispose() => _folder.Delete();

    [Fact]
    public async Task Second_opener_is_rejected_and_the_first_continues()
    {
        await using var first = await OpenAsync();
        await Expect.KindAsync(ErrorKind.Conflict, OpenAsync);
        await first.AppendAsync(Entry(1));
        Assert.Equal([1], await ReplayAsync(first));
    }

    [Fact]
    public async Task Folder_of_the_released_sample_opens_whole()
    {
        await RunSampleAsync("ReleasedLog", Location);
        Assert.Equal(["read   0/2  a cake", "read   1/0  the bill", "acked  2/0"], await RunSampleAsync("Log", Location, "1"));
    }

    [Theory]
    [InlineData(null)]
    [InlineData("objects/deployment.json")]
    [InlineData("logstore/STORE")]
    [InlineData("STORE")]
    public async Task Folder_of_a_server_is_rejected_and_unchanged(string? file)
    {
        if (file is null)
        {
            await using var meta = await EmbeddedMetaStore.OpenAsync(new RealDisk(Location), "meta", TimeProvider.System, new(), default);
            await meta.TransactAsync([], [new MetaOperation.Put(DeploymentMark.MetaKey, Entry(1))], default);
        }
        else
        {
            Directory.CreateDirectory(Path.Combine(Location, Path.GetDirectoryName(file)!));
            await File.WriteAllTextAsync(Path.Combine(Location, file), "{}");
        }

        var before = await ListStoredAsync();
        await Expect.KindAsync(ErrorKind.Invalid, OpenAsync);
        await Expect.KindAsync(ErrorKind.Invalid, OpenReaderAsync);
        Assert.Equal(before, await ListStoredAsync());
    }

    [Fact]
    public async Task Metadata_of_a_writer_in_another_process_cannot_be_opened()
    {
        await using var writer = StartSample("Log", Location, "1000000");
        await writer.WaitUntilReadyAsync(line => line == "acked  0/0", Patience);
        await Expect.KindAsync(ErrorKind.Conflict,
            async () => await EmbeddedMetaStore.OpenAsync(new RealDisk(Location), "meta", TimeProvider.System, new(), default));
    }

    [Fact]
    public async Task Reader_does_not_see_an_entry_before_its_flush()
    {
        var disk = new SimulatedDisk(TimeProvider.System, seed: 1);
        await using var log = await OpenOnAsync(disk.Mount(), Options);
        await using var reader = await DurableLogReader.OpenAtAsync(
            new FolderLocation(Location, disk.Mount(), TimeProvider.System), Name, ReaderOptions, default);
        await log.AppendAsync(Entry(1));
        var (held, release) = (new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously), new TaskCompletionSource());
        disk.OnStep = step => step.Kind == DiskStepKind.Flush && held.TrySetResult() ? new DiskFault.Held(release.Task) : null;
        var append = log.AppendAsync(Entry(2));
        await held.Task;

        var seen = await NumbersAsync(reader.ReplayAsync());
        release.SetResult();
        await append;
        Assert.Equal([1], seen);
        Assert.Equal([1, 2], await NumbersAsync(reader.ReplayAsync()));
    }

    [Fact]
    public async Task Replay_fails_instead_of_omitting_entries_whose_confirmation_a_power_failure_has_lost()
    {
        var confirmed = Path.Combine(Location, "logs", Name, "CONFIRMED");
        await using var log = await OpenAsync();
        await log.AppendAsync(Entry(1));
        File.Delete(confirmed);

        await using var reader = await OpenReaderAsync();
        await Expect.KindAsync(ErrorKind.Unavailable, () => NumbersAsync(reader.ReplayAsync()));
        await log.DisposeAsync();
        Assert.Equal([1], await NumbersAsync(reader.ReplayAsync()));
    }

    [Fact]
    public async Task Full_disk_rejects_appends_but_the_log_reopens_replays_and_truncates()
    {
        var disk = new SimulatedDisk(TimeProvider.System, seed: 1, capacityBytes: 4 << 20).Mount();
        var options = Options with { DiskFreeBytesMin = 1 << 20, DiskSpaceLookInterval = TimeSpan.Zero };
        LogPosition last;
        await using (var log = await OpenOnAsync(disk, options))
        {
            await log.AppendAsync(Entry(1));
            last = await log.AppendAsync(Entry(2));
        }

        await using (var ballast = await disk.OpenAsync("ballast", DiskOpenMode.CreateNew, default))
        {
            for (var bytes = 4 << 20; bytes > 0; bytes /= 2)
            {
                var failure = await Record.ExceptionAsync(() => ballast.WriteAtAsync(ballast.Length, new byte[bytes], default).AsTask());
                Assert.True(failure is null or IOException);
            }
        }

        await using var full = await OpenOnAsync(disk, options);
        Assert.Equal(ErrorReason.DiskFull, (await Expect.KindAsync(ErrorKind.Unavailable, () => full.AppendAsync(Entry(3)))).Reason);
        Assert.Equal([1, 2], await ReplayAsync(full));
        await full.TruncateAsync(last);

        await disk.DeleteFileAsync("ballast", default);
        await full.AppendAsync(Entry(4));
        Assert.Equal([2, 4], await ReplayAsync(full));
    }

    [Fact]
    public async Task Write_that_runs_out_of_space_stops_the_log_until_it_is_reopened()
    {
        var disk = new SimulatedDisk(TimeProvider.System, seed: 1, capacityBytes: 2 << 20).Mount();
        await using (var log = await OpenOnAsync(disk, Options))
        {
            await log.AppendAsync(Entry(1));
            var tail = log.TailAsync().CountAsync().AsTask();
            await Expect.KindAsync(ErrorKind.OutcomeUnknown, () => log.AppendAsync(new byte[3 << 20]));
            await Expect.KindAsync(ErrorKind.OutcomeUnknown, () => tail.WaitAsync(Patience));
            await Expect.KindAsync(ErrorKind.OutcomeUnknown, () => log.AppendAsync(Entry(2)));
        }

        await using var reopened = await OpenOnAsync(disk, Options);
        await reopened.AppendAsync(Entry(3));
        Assert.Equal([1, 3], await ReplayAsync(reopened));
    }

    [Fact]
    public async Task Engine_does_not_run_on_the_synchronization_context_of_the_caller()
    {
        var (original, context) = (SynchronizationContext.Current, new CountingContext());
        var log = await Call(() => OpenAsync());
        var tail = log.TailAsync().GetAsyncEnumerator();
        var waiting = Call(() => tail.MoveNextAsync().AsTask());
        var position = await Call(() => log.AppendAsync(Entry(1)));
        Assert.True(await waiting);
        await Call(() => tail.DisposeAsync().AsTask());
        await Call(() => log.TruncateAsync(position.Next));
        await Call(() => log.DisposeAsync().AsTask());
        Assert.Equal(0, context.Posts);

        T Call<T>(Func<T> call)
        {
            SynchronizationContext.SetSynchronizationContext(context);
            var result = call();
            SynchronizationContext.SetSynchronizationContext(original);
            return result;
        }
    }

    protected override Task<DurableLog> OpenAsync(WoodpeckerOptions options) => DurableLog.OpenAsync(Location, Name, options);

    protected override Task<DurableLogReader> OpenReaderAsync() => DurableLogReader.OpenAsync(Location, Name, ReaderOptions);

    protected override Task<List<string>> ListStoredAsync() => Task.FromResult(
        Directory.GetFileSystemEntries(Location, "*", SearchOption.AllDirectories)
            .Order(StringComparer.Ordinal).Select(path => $"{path} {File.GetLastWriteTimeUtc(path):O}").ToList());

    protected override Task<Func<Task>> BackUpMetadataAsync()
    {
        var folder = Path.Combine(Location, "meta");
        var files = Directory.GetFiles(folder).Select(path => (Path: path, Bytes: File.ReadAllBytes(path))).ToList();
        return Task.FromResult(async () =>
        {
            await DeleteMetadataAsync();
            Directory.CreateDirectory(folder);
            files.ForEach(file => File.WriteAllBytes(file.Path, file.Bytes));
        });
    }

    protected override Task DeleteMetadataAsync()
    {
        Directory.Delete(Path.Combine(Location, "meta"), recursive: true);
        return Task.CompletedTask;
    }

    private Task<DurableLog> OpenOnAsync(IDisk disk, WoodpeckerOptions options) =>
        DurableLog.OpenAtAsync(new FolderLocation(Location, disk, TimeProvider.System), Name, options, default);

    private sealed class CountingContext : SynchronizationContext
    {
        public int Posts { get; private set; }

        public override void Post(SendOrPostCallback d, object? state)
        {
            Posts++;
            base.Post(d, state);
        }
    }
}
