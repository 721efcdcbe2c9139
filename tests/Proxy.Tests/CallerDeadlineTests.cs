using MiniMilvus.Proxy.Reading;

namespace MiniMilvus.Proxy.Tests;

public sealed class CallerDeadlineTests
{
    [Fact]
    public Task Caller_extends_the_default_timeout_but_not_a_configured_one() => Task.Run(() =>
    {
        var (time, usual, hour) = (new ManualTime(), new ProxyOptions(), TimeSpan.FromHours(1));
        Assert.Equal(usual.ReadTimeout, CallerDeadline.ReadTimeout(usual, time));

        CallerDeadline.Set(time.GetUtcNow().UtcDateTime + hour);

        Assert.Equal(hour, CallerDeadline.ReadTimeout(usual, time));
        Assert.Equal(hour / 2, CallerDeadline.ReadTimeout(usual with { ReadTimeout = hour / 2 }, time));
    });
}
