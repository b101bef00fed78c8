import java.util.Set;
import javax.annotation.processing.AbstractProcessor;
import javax.annotation.processing.RoundEnvironment;
import javax.lang.model.element.TypeElement;

/** Runs {@link Brief} in the JVM of javac. The compiler's own phases are too short to get samples in every run. */
public class BriefProcessor extends AbstractProcessor {
    public BriefProcessor() throws InterruptedException {
        Brief.main(new String[] {"0"});
    }

    @Override
    public boolean process(Set<? extends TypeElement> annotations, RoundEnvironment round) {
        return false;
    }
}
