using System.Net;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using MiniMilvus.Host.Http;

namespace MiniMilvus.Host.Tests;

public sealed class StreamReuseRepairTests
{
    /// <summary>The race is too rare to wait for, so every request starts in the state that the race leaves behind.</summary>
    [Fact]
    [Trait("Speed", "Slow")]
    public async Task Stream_with_a_stale_scheduling_mark_answers_only_after_the_repair()
    {
        var handled = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.WebHost.UseKestrelCore().ConfigureKestrel(k => k.Listen(IPAddress.Loopback, 0, l => l.Protocols = HttpProtocols.Http2));
        await using var app = builder.Build();
        app.Run(async context =>
        {
            handled.TrySetResult();
            StreamReuseRepair.SetScheduled(StreamReuseRepair.OutputOf(context)!, true);
            await (context.Request.Path == "/repaired" ? StreamReuseRepair.InvokeAsync(context, AnswerAsync) : AnswerAsync(context));
        });
        await app.StartAsync();
        using var http = new HttpClient
        {
            BaseAddress = new Uri(app.Urls.Single()),
            DefaultRequestVersion = HttpVersion.Version20,
            DefaultVersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };

        var lost = http.GetStringAsync("/unrepaired");
        await handled.Task;

        Assert.Equal("answer", await http.GetStringAsync("/repaired"));
        http.CancelPendingRequests();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => lost);

        static Task AnswerAsync(HttpContext context) => context.Response.WriteAsync("answer");
    }
}
