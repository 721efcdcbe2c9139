using System.Globalization;
using System.Net;

namespace MiniMilvus.Storage.Tests;

public sealed class ServerClockTests
{
    private static readonly DateTimeOffset Noon = new(2026, 3, 1, 12, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("12:00:00", 0.9, 1.1, 0)]
    [InlineData("12:00:00", 0.1, 4, 0)]
    [InlineData("12:00:03", 0.1, 4, 0)]
    [InlineData("12:00:30", 0, 4, 26)]
    [InlineData("11:59:29", 0, 4, -30)]
    public async Task Only_what_a_slow_answer_cannot_explain_counts_as_a_difference(string date, double sent, double received, double ahead)
    {
        var time = new ManualTime();
        time.Advance(Noon.AddSeconds(sent) - time.GetUtcNow());
        var server = new Server(() =>
        {
            time.Advance(Noon.AddSeconds(received) - time.GetUtcNow());
            var answer = new HttpResponseMessage(HttpStatusCode.NotFound);
            answer.Headers.Date = Noon - Noon.TimeOfDay + TimeSpan.Parse(date, CultureInfo.InvariantCulture);
            return answer;
        });
        Assert.Equal(TimeSpan.FromSeconds(ahead), await AskAsync(server, time));
    }

    [Fact]
    public async Task A_server_without_a_date_or_an_answer_tells_nothing()
    {
        Assert.Null(await AskAsync(new Server(() => new HttpResponseMessage()), TimeProvider.System));
        Assert.Null(await AskAsync(new Server(() => throw new HttpRequestException("refused")), TimeProvider.System));
    }

    private static Task<TimeSpan?> AskAsync(Server server, TimeProvider time) =>
        ServerClock.AskAsync(new Uri("http://store.test/"), server, TimeSpan.FromMinutes(1), time, CancellationToken.None);

    private sealed class Server(Func<HttpResponseMessage> answer) : HttpMessageHandler
    {
        protected override Task<HttpResponseMessage> SendAsync(HttpRequestMessage request, CancellationToken ct) =>
            Task.FromResult(answer());
    }
}
