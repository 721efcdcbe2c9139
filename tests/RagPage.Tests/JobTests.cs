using MiniMilvus.Rag.Library;
using MiniMilvus.Rag.Web;

namespace MiniMilvus.RagPage.Tests;

/// <summary>Whose files are read first.</summary>
public sealed class JobTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task What_the_user_adds_goes_before_what_nobody_waits_for()
    {
        await using var jobs = new IndexingJobs();
        var order = new List<string>();
        var begun = new TaskCompletionSource();
        var behind = jobs.RunBehindAsync(
            "behind", new Progress<IndexingProgress>(),
            async (_, ct) =>
            {
                order.Add("behind");
                if (begun.TrySetResult())
                {
                    await Task.Delay(Timeout.Infinite, ct);
                }
            },
            CancellationToken.None);
        await begun.Task.WaitAsync(Patience);
        jobs.Start("added", (_, _) =>
        {
            order.Add("added");
            return Task.CompletedTask;
        });
        await behind.WaitAsync(Patience);
        Assert.Equal(["behind", "added", "behind"], order);
        Assert.Empty(jobs.Jobs);
    }

    [Fact]
    public async Task Work_behind_is_shown_and_can_be_stopped()
    {
        await using var jobs = new IndexingJobs();
        var heard = new List<IndexingProgress>();
        var begun = new TaskCompletionSource();
        var behind = jobs.RunBehindAsync(
            "behind", new Listener(heard),
            async (progress, ct) =>
            {
                progress.Report(new IndexingProgress("a.md", 1, 2, null));
                begun.SetResult();
                await Task.Delay(Timeout.Infinite, ct);
            },
            CancellationToken.None);
        await begun.Task.WaitAsync(Patience);
        var job = Assert.Single(jobs.Jobs);
        Assert.Equal(("behind", "a.md"), (job.Name, job.Progress!.Value.Path));
        Assert.Equal("a.md", Assert.Single(heard).Path);
        jobs.Stop(job.Id);
        await behind.WaitAsync(Patience);
        Assert.Empty(jobs.Jobs);
    }

    [Fact]
    public async Task Next_job_does_not_wait_for_vectors()
    {
        await using var jobs = new IndexingJobs();
        var next = new TaskCompletionSource();
        jobs.Start("large", (progress, ct) =>
        {
            jobs.Start("next", (_, _) => Task.FromResult(next.TrySetResult()));
            progress.Report(new IndexingProgress("", 0, 9, null, IndexingFront.Vectors));
            return Task.Delay(Timeout.Infinite, ct);
        });
        await next.Task.WaitAsync(Patience);
    }

    private sealed class Listener(List<IndexingProgress> heard) : IProgress<IndexingProgress>
    {
        public void Report(IndexingProgress value) => heard.Add(value);
    }
}
