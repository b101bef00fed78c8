# Builds into the current folder: FILE.full as linked, FILE without symbols, and FILE.debug with only these.
VPATH := $(dir $(MAKEFILE_LIST))
CXXFLAGS := -std=c++17 -O2 -fno-omit-frame-pointer -fPIC
LINK := -Wl,--build-id libsearch.so -Wl,-rpath,'$$ORIGIN'

.SECONDARY:
.DELETE_ON_ERROR:
shop-files: shop-pie shop-pie.debug shop-fixed shop-fixed.debug libsearch.so.debug

sampler: sampler.c
	$(CC) -O2 $< -o $@
loopback.so: loopback.c
	$(CC) -O2 -shared -fPIC $< -o $@
shop.o: shop.cpp
	$(CXX) $(CXXFLAGS) -gdwarf-5 -c $< -o $@
libsearch.so.full: search.cpp
	$(CXX) $(CXXFLAGS) -gdwarf-4 -shared -Wl,--build-id $< -o $@
shop-pie.full: shop.o libsearch.so
	$(CXX) -pie $< $(LINK) -o $@
shop-fixed.full: shop.o libsearch.so
	$(CXX) -no-pie $< $(LINK) -o $@

shop-pie shop-fixed libsearch.so: %: %.full
	strip $< -o $@
%.debug: %.full
	objcopy --only-keep-debug --compress-debug-sections=zlib $< $@
