using MiniMilvus.Proxy.Access;

namespace MiniMilvus.Proxy.Tests;

public sealed class PasswordCheckTests
{
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Cached_password_skips_the_queue_only_for_a_sender_that_has_logged_in()
    {
        var time = new ManualTime();
        var check = new PasswordCheck(time);
        var hash = PasswordHash.Of("correct");
        Assert.True(await check.IsRightAsync("correct", hash, "owner", default));

        using var disconnect = new CancellationTokenSource();
        var wrongGuess = check.IsRightAsync("wrong", hash, "stranger", disconnect.Token).AsTask();
        await disconnect.CancelAsync();
        var correctGuess = check.IsRightAsync("correct", hash, "stranger", default).AsTask();
        Assert.False(correctGuess.IsCompleted);
        Assert.True(check.IsRightAsync("correct", hash, "owner", default).AsTask().IsCompleted);

        time.Advance(TimeSpan.FromSeconds(1));
        Assert.Equal((false, true), (await wrongGuess, await correctGuess));
    }

    /// <summary>As after a start, when all clients come back together: a hash takes a tenth of a second on purpose.</summary>
    [Fact]
    public async Task Calls_that_come_at_once_with_one_password_are_let_in_by_one_comparison()
    {
        var compared = 0;
        using var others = new ManualResetEventSlim();
        var comparing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var check = new PasswordCheck(TimeProvider.System)
        {
            Compared = () =>
            {
                compared++;
                comparing.TrySetResult();
                others.Wait(TimeSpan.FromSeconds(30));
            },
        };
        var kept = PasswordHash.Of("ann reads");
        var first = Task.Run(CallAsync);
        await comparing.Task;
        var calls = Enumerable.Range(0, 40).Select(_ => CallAsync()).ToList();
        Assert.DoesNotContain(calls, c => c.IsCompleted);
        others.Set();
        Assert.All(await Task.WhenAll([first, .. calls]), Assert.True);
        Assert.Equal(1, compared);

        Task<bool> CallAsync() => check.IsRightAsync("ann reads", kept, "here", default).AsTask();
    }
}
